package resource

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/plain/human"
)

// LDAPKind is the name of the kind for LDAP directories and Active Directory.
const LDAPKind = "LDAPIdentityProvider"

// BindPasswordKey is the only key that is read from the Secret of a directory. So the object cannot reveal a Secret
// that has another purpose.
const BindPasswordKey = "bindPassword"

// LDAPCAKey is the key with the certificates in the ConfigMap of a directory, as in OpenShift.
const LDAPCAKey = "ca.crt"

const (
	checkEveryDefault = 10 * time.Minute
	// KeepLoginsMax is the default and the limit of spec.keepLogins.
	KeepLoginsMax = 30 * 24 * time.Hour
)

func ldapKind() Kind {
	return Kind{
		Name: LDAPKind, Group: "skerry.dev", Version: "v1", Plural: "ldapidentityproviders", Short: "ldap", Alias: "ldap",
		Many:  true,
		Topic: problem.Logins,
		funcs: kindFuncsOf(kindFuncs[*LDAPObject]{
			fields: ldapFields, validate: validateLDAP, mistakes: func(*LDAPObject, *problems) {}, warn: ldapWarnings,
			references: ldapReferences,
		}),
	}
}

// An LDAPObject is a directory whose users can log in.
type LDAPObject struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec LDAPSpec `json:"spec,omitempty"`
}

// LDAPSpec has the fields of the section ldap in OpenShift's OAuth object, and four more.
type LDAPSpec struct {
	URL          string           `json:"url,omitempty"`
	BindDN       string           `json:"bindDN,omitempty"`
	BindPassword LDAPReference    `json:"bindPassword,omitzero"`
	CA           LDAPReference    `json:"ca,omitzero"`
	Insecure     bool             `json:"insecure,omitempty"`
	Attributes   LDAPAttributes   `json:"attributes,omitzero"`
	GroupsQuery  LDAPGroupsQuery  `json:"groupsQuery,omitzero"`
	Domains      []string         `json:"domains,omitempty"`
	CheckEvery   *metav1.Duration `json:"checkEvery,omitempty"`
	KeepLogins   *metav1.Duration `json:"keepLogins,omitempty"`
}

// An LDAPReference names a Secret or a ConfigMap.
type LDAPReference struct {
	Name string `json:"name,omitempty"`
}

// LDAPAttributes has the attributes of an entry that describe its user. In each list, the first with a value counts.
type LDAPAttributes struct {
	ID                []string `json:"id,omitempty"`
	PreferredUsername []string `json:"preferredUsername,omitempty"`
	Name              []string `json:"name,omitempty"`
	Email             []string `json:"email,omitempty"`
}

// An LDAPGroupsQuery selects the groups that count.
type LDAPGroupsQuery struct {
	BaseDN string `json:"baseDN,omitempty"`
	Filter string `json:"filter,omitempty"`
}

// SwaggerDoc explains the object.
func (LDAPObject) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "LDAPIdentityProvider is an LDAP directory or an Active Directory whose users log in with their password. " +
			"Roles name its groups as NAME:GROUP.",
		"spec": "where the directory is, and which users and groups count",
	}
}

// SwaggerDoc explains the fields.
func (LDAPSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"url": "ldaps://HOST:PORT/BASE?ATTRIBUTE?SCOPE?FILTER, of which only HOST is required. ldap:// uses StartTLS. " +
			"Further servers of the same directory follow after spaces.",
		"bindDN":       "the account that searches the directory. If empty, the search is anonymous.",
		"bindPassword": "a Secret whose key " + BindPasswordKey + " has the password of bindDN",
		"ca": "a ConfigMap whose key " + LDAPCAKey + " has the CA certificates for the servers, in PEM. If empty, the " +
			"CAs of the system are trusted.",
		"insecure":    "true: ldap:// does not use TLS, so passwords cross the network in clear text",
		"attributes":  "the attributes that name and identify a user",
		"groupsQuery": "the groups that count; all by default. Set it if employees can create groups.",
		"domains": `the domains that select this directory in DOMAIN\name, besides those that it reports. If set, it ` +
			"gets no passwords for other domains.",
		"checkEvery": "how often the accounts are compared with the directory; 10m by default",
		"keepLogins": "how long a node accepts a remembered login while the directory does not respond; 30 days by " +
			"default, and at most. 0s means never.",
	}
}

// SwaggerDoc explains the field.
func (LDAPReference) SwaggerDoc() map[string]string {
	return map[string]string{"name": "name of the object"}
}

// SwaggerDoc explains the fields.
func (LDAPAttributes) SwaggerDoc() map[string]string {
	return map[string]string{
		"id": "attributes that never change, and that users cannot set; objectGUID or entryUUID by default. dn is " +
			"ignored, because it changes when people move.",
		"preferredUsername": "attributes with the name of the account; sAMAccountName or uid by default",
		"name":              "has no effect",
		"email":             "has no effect",
	}
}

// SwaggerDoc explains the fields.
func (LDAPGroupsQuery) SwaggerDoc() map[string]string {
	return map[string]string{
		"baseDN": "only groups below this entry count", "filter": "only groups that match this LDAP filter count",
	}
}

// An LDAP has the settings of an [LDAPObject] with their defaults.
type LDAP struct {
	LDAPURL
	Name, UID                string
	BindDN, SecretName       string
	CAName                   string // "" means the CAs of the system
	Insecure                 bool
	IDs, Usernames           []string // attributes; empty means those that are usual for the directory
	GroupsBase, GroupsFilter string
	Domains                  []string
	CheckEvery, KeepLogins   time.Duration
}

// ReadLDAP reads a stored object.
func ReadLDAP(doc []byte) (LDAP, error) {
	var o LDAPObject
	if err := json.Unmarshal(doc, &o); err != nil {
		return LDAP{}, fmt.Errorf("read stored %s: %w", LDAPKind, err)
	}
	return o.settings()
}

// LDAP returns the settings of a document of [LDAPKind]. It returns false for other kinds.
func (d Document) LDAP() (LDAP, bool) {
	o, is := d.object.(*LDAPObject)
	if !is {
		return LDAP{}, false
	}
	l, _ := o.settings() // Decode has validated the URL
	return l, true
}

func (o *LDAPObject) settings() (l LDAP, err error) {
	s := o.Spec
	l = LDAP{
		Name: o.Name, UID: string(o.UID), BindDN: s.BindDN, SecretName: s.BindPassword.Name, CAName: s.CA.Name,
		Insecure: s.Insecure, GroupsBase: s.GroupsQuery.BaseDN, GroupsFilter: s.GroupsQuery.Filter,
		IDs:        slices.DeleteFunc(slices.Clone(s.Attributes.ID), isDN),
		Usernames:  slices.DeleteFunc(slices.Clone(s.Attributes.PreferredUsername), isDN),
		CheckEvery: checkEveryDefault, KeepLogins: KeepLoginsMax, Domains: s.Domains,
	}
	if s.CheckEvery != nil {
		l.CheckEvery = s.CheckEvery.Duration
	}
	if s.KeepLogins != nil {
		l.KeepLogins = s.KeepLogins.Duration
	}
	l.LDAPURL, err = parseLDAPURL(s.URL)
	return l, err
}

func isDN(attribute string) bool {
	return strings.EqualFold(attribute, "dn") || strings.EqualFold(attribute, "distinguishedName")
}

const noProfile = "an account has only a name"

func ldapFields() []Field {
	return slices.Concat(
		fields(Honoured, "", "spec.", `url bindDN bindPassword.name ca.name insecure attributes.id
			attributes.preferredUsername groupsQuery.baseDN groupsQuery.filter domains checkEvery keepLogins`),
		fields(NotApplicable, noProfile, "spec.attributes.", "name email"),
	)
}

func validateLDAP(o *LDAPObject, p *problems) {
	if o.Name == "system" {
		p.add("metadata.name", "groups that start with system: are reserved; choose another name")
	}
	l, err := o.settings()
	if err != nil {
		p.add("spec.url", "%v", err)
	}
	if l.Insecure && slices.ContainsFunc(l.Servers, func(s string) bool { return strings.HasPrefix(s, "ldaps:") }) {
		p.add("spec.insecure", "ldaps:// always uses TLS and checks the certificate; remove this field, and set spec.ca")
	}
	if (l.BindDN == "") != (l.SecretName == "") {
		p.add("spec.bindPassword.name", "set both spec.bindDN and this field, or neither")
	}
	if l.SecretName != "" && len(validation.IsDNS1123Subdomain(l.SecretName)) > 0 {
		p.add("spec.bindPassword.name", "%q: not the name of a Secret", l.SecretName)
	}
	if l.CAName != "" && len(validation.IsDNS1123Subdomain(l.CAName)) > 0 {
		p.add("spec.ca.name", "%q: not the name of a ConfigMap", l.CAName)
	}
	checkEach(p, "spec.attributes.id", o.Spec.Attributes.ID, checkAttribute)
	checkEach(p, "spec.attributes.preferredUsername", o.Spec.Attributes.PreferredUsername, checkAttribute)
	checkEach(p, "spec.domains", l.Domains, checkLoginDomain)
	if l.CheckEvery < time.Second {
		p.add("spec.checkEvery", "%s: must be at least 1s", l.CheckEvery)
	}
	if l.KeepLogins < 0 || l.KeepLogins > KeepLoginsMax {
		p.add("spec.keepLogins", "%s: expected 0s to 30d", human.Duration(l.KeepLogins))
	}
}

func checkLoginDomain(name string) error {
	if name == "" || strings.ContainsAny(name, `\/@:,=* `) {
		return fmt.Errorf("%q: expected a domain such as CORP or corp.example", name)
	}
	return nil
}

func ldapWarnings(o *LDAPObject, p *problems, _ func(string) error) {
	a := o.Spec.Attributes
	if slices.ContainsFunc(a.ID, isDN) {
		p.add("spec.attributes.id", "dn has no effect, because it changes when people move")
	}
	if slices.ContainsFunc(a.PreferredUsername, isDN) {
		p.add("spec.attributes.preferredUsername", "dn has no effect, because it cannot be the name of an account")
	}
	if len(a.Name) > 0 {
		p.add("spec.attributes.name", "has no effect, because "+noProfile)
	}
	if len(a.Email) > 0 {
		p.add("spec.attributes.email", "has no effect, because "+noProfile)
	}
}
