package revocations

import (
	"encoding/json"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// inForce is the sealed content of a [File].
type inForce struct {
	Index    uint64           `json:"index"`
	Accounts map[string]login `json:"accounts"`
	Tokens   map[string]login `json:"tokens"`
	Roles    []role           `json:"roles"` // with the marks of disabled names
	bans

	Start *inForce `json:"start,omitempty"` // after the last restore; nil if there was none
}

// A login is an account or a token.
type login struct {
	Fingerprint string `json:"fingerprint"`
	// Hash is "" for a password that a person has chosen, because its hash would help to guess it.
	Hash    string    `json:"hash,omitempty"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"`
	Admin   bool      `json:"admin,omitempty"`
	Groups  []string  `json:"groups,omitempty"`
}

func newLogin(key []byte, hash string, created time.Time) login {
	l := login{Fingerprint: auth.Fingerprint(key, hash), Created: created}
	if auth.RevealsNothing(hash) {
		l.Hash = hash
	}
	return l
}

// A role is a [meta.Binding] in the form of the file.
type role struct {
	Kind    meta.SubjectKind `json:"kind"`
	Subject string           `json:"subject"`
	Role    string           `json:"role"`
	On      string           `json:"on"`
}

func roleOf(b meta.Binding) role { return role{b.Kind, b.Subject, b.Role, b.On} }

// bans are the revocations that the metadata stores as such.
type bans struct {
	Blocks  map[string][]byte `json:"blocks,omitempty"`  // the Block objects, by their names
	Epochs  []string          `json:"epochs,omitempty"`  // the records that end the logins of users
	Lockout string            `json:"lockout,omitempty"` // the ID of the last rotation after a compromise
}

func readInForce(db *meta.DB, key []byte) (present inForce, err error) {
	access, err := db.Access()
	if err != nil {
		return present, err
	}

	present = inForceOf(access, key)
	present.bans, err = readBans(db)
	return present, err
}

// inForceOf returns the logins and roles of access, without bans.
func inForceOf(access meta.Access, key []byte) inForce {
	present := inForce{Accounts: map[string]login{}, Tokens: map[string]login{}}
	for _, a := range access.Accounts {
		l := newLogin(key, a.Secret, a.Created)
		l.Admin = a.Admin
		l.Groups = a.Groups
		present.Accounts[a.Name] = l
	}

	for _, t := range access.Tokens {
		l := newLogin(key, t.Secret, t.Created)
		l.Expires = t.Expires
		present.Tokens[t.Name] = l
	}

	for _, b := range access.Bindings {
		present.Roles = append(present.Roles, roleOf(b))
	}
	return present
}

func readBans(db *meta.DB) (b bans, err error) {
	blocks, err := db.Resources(resource.BlockKind)
	if err != nil {
		return b, err
	}
	b.Blocks = map[string][]byte{}
	for _, block := range blocks {
		b.Blocks[block.Name] = block.Doc
	}

	if b.Epochs, err = db.Secrets(auth.EpochPrefix); err != nil {
		return b, err
	}

	stored, err := db.SecretOrNil(cluster.TrustName)
	if err != nil || stored == nil {
		return b, err
	}
	var trust cluster.Trust
	err = json.Unmarshal(stored, &trust)
	b.Lockout = trust.Lockout.ID
	return b, err
}

// Version returns a text that changes whenever [NewFile] may have another content. It reads no accounts. Only the texts
// of one process can be compared.
func Version(db *meta.DB) (string, error) {
	generation := db.AccessGeneration()
	b, err := readBans(db)
	if err != nil {
		return "", err
	}

	text, err := json.Marshal(b)
	return fmt.Sprint(generation, string(text)), err
}
