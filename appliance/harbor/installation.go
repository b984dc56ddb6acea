package harbor

import "strings"

// An Installation has the settings of one Harbor. Its types have no fields for secrets.
type Installation struct {
	host         string
	config       configuration
	allowlist    allowlist
	projects     []project
	users        []user
	groups       []group
	robots       []robot // of the system
	endpoints    []endpoint
	quotas       []quota
	replications []named
	unread       unreadSettings
}

// These are values of auth_mode.
const (
	localLogin = "db_auth"
	ldapLogin  = "ldap_auth"
	oidcLogin  = "oidc_auth"
)

type configuration struct {
	AuthMode    struct{ Value string } `json:"auth_mode"`
	RobotPrefix struct{ Value string } `json:"robot_name_prefix"`
	ReadOnly    struct{ Value bool }   `json:"read_only"`
	Quotas      struct{ Value bool }   `json:"quota_per_project_enable"`
}

type named struct{ Name string }

type allowlist struct {
	Items []struct {
		ID string `json:"cve_id"`
	}
}

type project struct {
	ID           int64 `json:"project_id"`
	Name         string
	EndpointID   int64     `json:"registry_id"`
	Repositories int       `json:"repo_count"`
	Allowlist    allowlist `json:"cve_allowlist"`
	Metadata     map[string]string

	members   []member
	robots    []robot
	immutable []rule
	retention *retentionPolicy
	webhooks  []named
	untagged  []string // REPOSITORY@DIGEST
	unread    unreadSettings
}

func (p project) isProxy() bool { return p.EndpointID > 0 }

// enabled reads a switch as Harbor does.
func (p project) enabled(key string) bool {
	return strings.EqualFold(p.Metadata[key], "true") || p.Metadata[key] == "1"
}

type user struct {
	Username     string
	Admin        bool `json:"sysadmin_flag"`
	AdminByGroup bool `json:"admin_role_in_auth"`
}

type group struct {
	ID   int64
	Name string `json:"group_name"`
	DN   string `json:"ldap_group_dn"`
}

type member struct {
	EntityID int64  `json:"entity_id"`
	Name     string `json:"entity_name"`
	Type     string `json:"entity_type"` // u or g
	Role     int    `json:"role_id"`
	RoleName string `json:"role_name"`
}

type robot struct {
	Name        string
	Disable     bool
	ExpiresAt   int64 `json:"expires_at"`
	Permissions []struct {
		Kind, Namespace string
		Access          []access
	}
}

type access struct{ Resource, Action, Effect string }

// An endpoint is another registry.
type endpoint struct {
	ID         int64
	URL        string
	Insecure   bool
	Credential struct {
		Username string `json:"access_key"`
		Mask     string `json:"access_secret"` // asterisks, if there is a password
	}
}

type quota struct {
	Ref  named
	Hard map[string]int64
}

// A rule belongs to immutability or to retention.
type rule struct {
	Disabled         bool
	Action, Template string
	Params           map[string]any
	Scopes           map[string][]selector `json:"scope_selectors"`
	Tags             []selector            `json:"tag_selectors"`
}

type selector struct{ Kind, Decoration, Pattern string }

type retentionPolicy struct {
	Algorithm string
	Rules     []rule
	Trigger   struct {
		Kind     string
		Settings struct{ Cron string }
	}
}
