package auth_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// from logs in from an address.
func (w *world) from(address, name, secret string) error {
	r := request(basic(name, secret))
	r.RemoteAddr = address + ":1234"
	_, err := w.Authenticate(r)
	return err
}

func limited(err error) bool { return errors.As(err, new(*auth.LimitError)) }

// chosen makes an account whose password a person chose.
func (w *world) chosen(name, password string) {
	w.t.Helper()
	w.must(w.store.PutAccount(w.t.Context(), meta.Account{Name: name, Secret: auth.Cheap(password)}))
}

// guess sends different wrong passwords for an account until the limits refuse them. Each address has its own
// passwords, because a password that is known to be wrong does not count as a guess.
func (w *world) guess(address, name string) {
	w.t.Helper()
	for i := range 3 * auth.AccountFailures {
		if limited(w.from(address, name, fmt.Sprintf("guess %d from %s", i, address))) {
			return
		}
	}
	w.t.Fatal("guesses are not limited")
}

func TestGuessesAreLimited(t *testing.T) {
	w := newWorld(t)
	w.chosen("ann", "secret")
	for i := range auth.FailuresHere {
		if err := w.from("10.0.0.1", "ann", fmt.Sprint(i)); !errors.Is(err, auth.ErrBadCredentials) {
			t.Fatal(err)
		}
	}
	told := len(w.failures())
	for i := range 10 {
		if err := w.from("10.0.0.1", "ann", fmt.Sprint("more", i)); !limited(err) {
			t.Fatalf("not limited: %v", err)
		}
	}
	if n := len(w.failures()) - told; n != 1 {
		t.Errorf("the limit was told of %d times, want once", n)
	}
	if err := w.from("10.0.0.1", "ann", "secret"); !limited(err) {
		t.Errorf("the right guess came through: %v", err)
	}
	w.must(w.from("10.0.0.2", "ann", "secret"))
	if err := w.from("10.0.0.1", "ann", "secret"); !limited(err) {
		t.Errorf("the right guess came through after a login at another address: %v", err)
	}
	var limit *auth.LimitError
	if err := w.from("10.0.0.1", "ann", "more"); !errors.As(err, &limit) || limit.Seconds() != 3 {
		t.Errorf("%v", err)
	}
	w.pass(-time.Hour) // a clock that is set back must not empty the buckets
	if err := w.from("10.0.0.1", "ann", "more"); !limited(err) {
		t.Errorf("after the clock was set back: %v", err)
	}
	w.pass(time.Hour + auth.PauseHere)
	if err := w.from("10.0.0.1", "ann", "more"); limited(err) {
		t.Errorf("after the pause: %v", err)
	}
}

func TestOneClientsFailuresKeepNobodyElseOut(t *testing.T) {
	w := newWorld(t)
	w.chosen("ci", "new")
	w.chosen("ann", "secret")
	made, robot := w.made("bob"), w.robot("r", 0)
	w.guess("10.0.0.1", "mallory")
	for range 3 * auth.AccountFailures { // a client that still has the old password
		_ = w.from("10.0.0.1", "ci", "old")
	}
	for range 3 * auth.AccountFailures {
		_, _ = w.Authenticate(request("Bearer skr_WRONG"))
		_ = w.from("10.0.0.1", "r", "skr_WRONG")
	}
	w.must(w.from("10.0.0.1", "ci", "new"))
	w.must(w.from("10.0.0.1", "ann", "secret"))
	w.must(w.from("10.0.0.1", "bob", made))
	w.must(w.from("10.0.0.1", "r", robot))
	if err := w.from("10.0.0.1", "ci", "old"); !limited(err) {
		t.Errorf("the client that fails all the time: %v", err)
	}
}

// A generated secret is checked even while an attacker guesses at the same account.
func TestMadeSecretsAreNeverLimited(t *testing.T) {
	w := newWorld(t)
	made, robot := w.made("ann"), w.robot("r", 0)
	w.guess("10.0.0.1", "ann")
	for range 3 * auth.AccountFailures {
		_ = w.from("10.0.0.1", "r", "skr_WRONG")
	}
	w.must(w.from("10.0.0.1", "ann", made))
	w.must(w.from("10.0.0.1", "r", robot))
}

func TestALoginOutlivesARestartAmongFailures(t *testing.T) {
	w := newWorld(t)
	w.chosen("ann", "secret")
	w.chosen("bob", "secret")
	w.must(w.from("10.0.0.1", "ann", "secret"))
	w.must(w.from("10.0.0.1", "bob", "secret"))
	select {
	case <-w.NewProofs():
	default:
		t.Error("nothing is to be kept")
	}
	w.restart()
	w.guess("10.0.0.1", "ann")
	w.guess("10.0.0.1", "bob")
	w.guess("10.0.0.3", "ann")
	if err := w.from("10.0.0.3", "ann", "secret"); !limited(err) {
		t.Errorf("the right guess of another address: %v", err)
	}
	for i := range auth.AccountFailures { // also exceed the limit for all addresses
		_ = w.from(fmt.Sprintf("10.0.1.%d", i), "ann", fmt.Sprint(i))
	}
	w.must(w.from("10.0.0.1", "ann", "secret"))
	w.must(w.from("10.0.0.2", "ann", "secret")) // this address has no failures
	w.chosen("bob", "changed")
	w.out(nil, w.from("10.0.0.9", "bob", "secret"))
	if err := w.from("10.0.0.1", "bob", "secret"); err == nil {
		t.Error("an old password is good after a restart")
	}
	w.must(w.store.CreateAccount(t.Context(), meta.Account{Name: "boss", Secret: auth.Cheap("x"), Admin: true}, ""))
	w.must(w.store.DeleteAccount(t.Context(), "ann", ""))
	if err := w.from("10.0.0.1", "ann", "secret"); err == nil {
		t.Error("a deleted account is good after a restart")
	}
}

func TestFailuresOfAnAccountAreLimited(t *testing.T) {
	w := newWorld(t)
	w.chosen("ann", "secret")
	for i := range auth.AccountFailures {
		if err := w.from(fmt.Sprintf("10.0.1.%d", i), "ann", fmt.Sprint(i)); limited(err) {
			t.Fatal(err)
		}
	}
	if err := w.from("10.0.2.1", "ann", "guess"); !limited(err) {
		t.Errorf("not limited: %v", err)
	}
	w.pass(time.Minute)
	w.must(w.from("10.0.2.1", "ann", "secret"))
}

// One IPv6 client usually has a whole /64.
func TestIPv6IsLimitedByNetwork(t *testing.T) {
	w := newWorld(t)
	for i := range auth.AddressFailures {
		_ = w.from(fmt.Sprintf("[2001:db8::%x]", i+1), fmt.Sprintf("x%d", i), "guess")
	}
	if err := w.from("[2001:db8::ffff]", "y", "guess"); !limited(err) {
		t.Errorf("the same network: %v", err)
	}
	if err := w.from("[2001:db8:0:1::1]", "y", "guess"); limited(err) {
		t.Errorf("another network: %v", err)
	}
}

func TestSuccessesDoNotCount(t *testing.T) {
	w := newWorld(t)
	for i := range 3 * auth.AddressFailures {
		name := fmt.Sprintf("u%d", i)
		w.chosen(name, "secret")
		w.must(w.from("10.0.0.1", name, "secret"))
	}
}

// A thousand concurrent wrong passwords must cause only a limited number of hashes, and must not slow down a client
// that is logged in.
func TestAThousandWrongPasswords(t *testing.T) {
	w := newWorld(t)
	secret := w.made("ann")
	chosen := auth.Cheap("secret")
	w.must(w.store.PutAccount(t.Context(), meta.Account{Name: "chosen", Secret: chosen}))
	w.must(w.from("10.0.0.1", "ann", secret))
	var group sync.WaitGroup
	for i := range 1000 {
		group.Go(func() { _ = w.from(fmt.Sprintf("10.1.%d.1", i%8), "chosen", fmt.Sprint(i)) })
	}
	began := time.Now()
	done := make(chan struct{})
	go func() { group.Wait(); close(done) }() // ends with the attackers
	for n := 0; ; n++ {
		select {
		case <-done:
			each := time.Since(began) / time.Duration(max(n, 1))
			t.Logf("%d logins of another meanwhile, %v each", n, each)
			if each > 10*time.Millisecond {
				t.Errorf("warm logins took %v each", each)
			}
			if n := len(w.failures()); n > auth.AccountFailures+1+auth.HashersMax() {
				t.Errorf("%d passwords were looked at", n)
			}
			return
		default:
		}
		w.must(w.from("10.0.0.1", "ann", secret))
	}
}
