package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/tls/certfile"
)

const (
	bindPasswordKey = "bindPassword"
	directoryCAKey  = "ca.crt"
)

func createLDAPCommand() *cli.Command {
	text := func(name, usage string) cli.Flag { return &cli.StringFlag{Name: name, Usage: usage} }
	flags := slices.DeleteFunc(createFlags(), func(f cli.Flag) bool { return slices.Contains(f.Names(), "ca") })
	return &cli.Command{
		Name: "create", Usage: "let the users of an LDAP directory or an Active Directory log in", ArgsUsage: "NAME",
		Description: "The registry tries the directory first, and stores nothing if a step fails:\n" +
			"   skerry ldap create corp --url ldaps://corp.example --ca corp-ca.crt \\\n" +
			"      --bind-dn skerry@corp.example --bind-password-file secret --test dev1\n" +
			"Roles name its groups as NAME:GROUP. skerry explain ldap.spec shows all fields.",
		Flags: append(flags,
			&cli.StringFlag{
				Name: cmdutil.ServerCAFlag, EnvVars: cmdutil.EnvVars("CA"),
				Usage: "trust the CA certificate in `FILE` for --server (default: the system's CAs)",
			},
			text("url", "the `URL` of the directory, such as ldaps://HOST/BASE?uid; ldap:// uses StartTLS"),
			text("ca", "trust the CA certificates in `FILE` for the directory (default: the system's CAs)"),
			&cli.BoolFlag{Name: "insecure", Usage: "use ldap:// without TLS, so that passwords are sent in clear text"},
			text("bind-dn", "search the directory with this `ACCOUNT` (default: anonymously)"),
			text("bind-password-file", "read the password of --bind-dn from `FILE`"),
			text("groups-base-dn", "count only the groups below `DN`"),
			text("groups-filter", "count only the groups that match `FILTER`"),
			&cli.StringSliceFlag{Name: "domain", Usage: "select this directory for logins as `DOMAIN`\\name (repeatable)"},
			text("test", "try the login of `USER`; asks for the password, or reads it from standard input"),
		), Action: createLDAP,
	}
}

// A newObject is an object that a command is about to create.
type newObject struct {
	objectRef
	key string // the only key of a Secret or a ConfigMap
	doc []byte
}

func createLDAP(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	q, err := ldapInputs(c)
	if err != nil {
		return err
	}
	all, err := ldapObjects(c, args[0], q)
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	var docs []resource.Part
	for _, o := range all {
		if err := checkFree(c, client, o); err != nil {
			return err
		}
		docs = append(docs, resource.Part{Text: o.doc})
		q.Document = string(o.doc)
	}
	applied, err := applyAll(c, client, docs, true)
	if err == nil {
		err = api.CheckNamesakes(applied...)
	}
	if err == nil {
		err = tryLDAP(c, client, args[0], q)
	}
	if err == nil && !c.Bool("dry-run") {
		applied, err = applyAll(c, client, docs, false)
	} else if err != nil {
		return err
	}
	if err == nil && !cmdutil.WantsData(c) {
		applied = applied[len(applied)-1:]
	}
	return errors.Join(showApplied(c, applied), err)
}

// ldapInputs checks the flags, and reads the files that they name.
func ldapInputs(c *cli.Context) (q api.LDAPTest, err error) {
	file := c.String("bind-password-file")
	switch {
	case c.String("url") == "":
		return q, cmdutil.Usagef("specify the directory, for example with --url ldaps://corp.example")
	case (c.String("bind-dn") == "") != (file == ""):
		return q, cmdutil.Usagef("give --bind-dn and --bind-password-file, or neither")
	case file != "":
		text, err := plain.ReadFile(file)
		if err != nil {
			return q, fmt.Errorf("read --bind-password-file: %w", err)
		}
		if typo := plain.CheckUTF8(text); typo != nil { // the request would carry another character
			return q, fmt.Errorf("read --bind-password-file: %w", typo)
		}
		if q.BindPassword = plain.Password(text); q.BindPassword == "" {
			return q, fmt.Errorf("%s is empty; write the password of --bind-dn into it", file)
		}
	}
	if file := c.String("ca"); file != "" {
		pem, err := certfile.ReadAuthorities(file)
		if err != nil {
			return q, fmt.Errorf("read --ca: %w", err)
		}
		q.CA = string(pem)
	}
	q.User = c.String("test")
	return q, nil
}

// ldapObjects returns the Secret and the ConfigMap of a directory, if it needs them, and then the directory.
func ldapObjects(c *cli.Context, name string, q api.LDAPTest) (all []newObject, err error) {
	add := func(kind, name, key, field string, content any) {
		k, unknown := resource.FindKind(kind)
		doc, invalid := json.Marshal(map[string]any{
			"apiVersion": k.APIVersion(), "kind": k.Name, "metadata": map[string]string{"name": name}, field: content,
		})
		all = append(all, newObject{objectRef{k, name}, key, doc})
		err = errors.Join(err, unknown, invalid)
	}
	spec := resource.LDAPSpec{
		URL: c.String("url"), BindDN: c.String("bind-dn"), Insecure: c.Bool("insecure"), Domains: c.StringSlice("domain"),
		GroupsQuery: resource.LDAPGroupsQuery{BaseDN: c.String("groups-base-dn"), Filter: c.String("groups-filter")},
	}
	if q.BindPassword != "" {
		spec.BindPassword.Name = name
		add("secret", name, bindPasswordKey, "data", map[string][]byte{bindPasswordKey: []byte(q.BindPassword)})
	}
	if q.CA != "" {
		spec.CA.Name = name + "-ca"
		add("configmap", name+"-ca", directoryCAKey, "data", map[string]string{directoryCAKey: q.CA})
	}
	add("ldap", name, "", "spec", spec)
	return all, err
}

// checkFree returns an error if an object exists, and must not be replaced. Even --replace keeps a Secret or a
// ConfigMap that has other content.
func checkFree(c *cli.Context, client *api.Client, o newObject) error {
	doc, err := client.Object(c.Context, o.kind, o.name)
	if cmdutil.IsNotFound(err) {
		return nil
	}
	var old struct{ Data, StringData map[string]string } // a Secret is shown with hidden values in stringData
	if err == nil {
		err = json.Unmarshal(doc, &old)
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(old.Data)), maps.Keys(old.StringData))
	switch {
	case err != nil:
		return err
	case o.key != "" && !slices.Equal(keys, []string{o.key}):
		return fmt.Errorf("%s/%s already exists, and has another purpose; choose another name for the directory",
			o.kind.Short, o.name)
	case !c.Bool("replace"):
		return fmt.Errorf("%s/%s already exists; add --replace to replace it", o.kind.Short, o.name)
	}
	return nil
}

// tryLDAP tests a directory, and prints the steps. If the output is for a program, they go to standard error.
func tryLDAP(c *cli.Context, client *api.Client, name string, q api.LDAPTest) (err error) {
	if q.User != "" {
		if q.Password, err = testedPassword(c, "Password of "+q.User+" in "+name+": "); err != nil {
			return err
		}
	}
	r, err := client.TestLDAP(c.Context, q)
	if err != nil {
		return err
	}
	out := c.App.Writer
	if cmdutil.WantsData(c) {
		out = c.App.ErrWriter
	}
	if _, err = io.WriteString(out, stepsText(r)); err == nil && r.Problem != "" {
		return fmt.Errorf("%w\nNothing was stored", failedStep(r))
	}
	return err
}
