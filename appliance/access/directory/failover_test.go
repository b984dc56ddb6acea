package directory_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	ber "github.com/go-asn1-ber/asn1-ber"
	goldap "github.com/go-ldap/ldap/v3"

	"skerry.dev/skerry/appliance/auth/ldap"
	"skerry.dev/skerry/appliance/wait"
)

func TestAServerThatHangsIsLeftForTheNext(t *testing.T) {
	for name, hangs := range map[string]func(*ber.Packet) bool{
		"everything":         func(*ber.Packet) bool { return true },
		"binds":              func(op *ber.Packet) bool { return op.Tag == goldap.ApplicationBindRequest },
		"searches for users": func(op *ber.Packet) bool { return op.Children[0].Data.String() == base },
	} {
		for _, connected := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				first := newServer("ann")
				client := clientOf(t, "", first, newServer("ann"))
				defer client.Close()
				if connected {
					timeLogin(t, client)
				}
				first.change(func() { first.hangs = hangs })
				for _, want := range []time.Duration{ldap.Patience / 2, 0} {
					if took := timeLogin(t, client); took != want {
						t.Errorf("%s, connected %t: a login took %s, want %s", name, connected, took, want)
					}
				}
			})
		}
	}
}

func TestARejectedBindPasswordIsNotResent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer("skerry")
		client := clientOf(t, "uid=skerry,"+base, s, s)
		defer client.Close()
		nothing := func(*ldap.Session) error { return nil }
		for _, want := range []int{1, 1, 2} {
			var logins sync.WaitGroup
			for range 20 {
				logins.Go(func() {
					if err := client.Do(t.Context(), nothing); !errors.Is(err, ldap.ErrRefused) {
						t.Errorf("got %v, want a refusal", err)
					}
				})
			}
			if logins.Wait(); s.binds != want {
				t.Errorf("%d binds, want %d", s.binds, want)
			}
			wait.For(t.Context(), 40*time.Minute)
		}
		s.put("skerry", user{password: "outdated"})
		if err := client.Trace(t.Context(), func(string, string) {}, nothing); err != nil {
			t.Errorf("a test during the pause: %v", err)
		}
	})
}

// clientOf returns a client that reaches two servers without a network.
func clientOf(t *testing.T, bindDN string, first, second *server) *ldap.Client {
	servers := map[string]*server{"first": first, "second": second}
	client, err := ldap.New(ldap.Config{
		Name: "corp", Servers: []string{"ldap://first", "ldap://second"}, Insecure: true,
		BindDN: bindDN, BindPassword: "outdated",
		Dial: func(_ context.Context, _, address string) (net.Conn, error) {
			near, far := net.Pipe()
			go servers[address].serve(far) // ends when the client closes
			return near, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// timeLogin logs ann in, and returns how long that took.
func timeLogin(t *testing.T, client *ldap.Client) time.Duration {
	start := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), ldap.Patience)
	defer cancel()
	var e ldap.Entry
	err := client.Do(ctx, func(s *ldap.Session) (err error) {
		e, err = s.Find("ann")
		return err
	})
	if err == nil {
		err = client.Bind(ctx, e, "right")
	}
	if err != nil {
		t.Fatal(err)
	}
	return time.Since(start)
}
