package harbor

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Some of Harbor's errors never go away. For example, a project can keep the ID of a deleted retention policy, and
// Harbor 2.5 counts entries that it does not list. If the result is only stricter without a setting, such an error
// omits that setting. An outage still stops the export, because the next attempt can be complete.

// errInternal is HTTP 500. A proxy in front of a Harbor that is down sends other codes.
var errInternal = errors.New("500 Internal Server Error; check the log of harbor-core")

// A countError means that a list does not have the number of entries that Harbor announces.
type countError struct {
	path        string
	sent, total int
}

// Error implements error.
func (e *countError) Error() string {
	return fmt.Sprintf("the list %s may be incomplete: Harbor has sent %d of %d entries", e.path, e.sent, e.total)
}

// isOfOneSetting reports whether Harbor works, but cannot deliver one setting.
func isOfOneSetting(err error) bool {
	for _, known := range []error{errInternal, errBadRequest, errNotFound, errForbidden, errFormat} {
		if errors.Is(err, known) {
			return true
		}
	}
	return errors.As(err, new(*countError))
}

// These settings affect others if they are unread.
const (
	immutabilitySetting = "immutability rules"
	retentionSetting    = "retention"
	quotasSetting       = "quotas"
)

// unreadSettings has the error of each setting that is missing or incomplete, by its description.
type unreadSettings map[string]error

// A settingReader reads one setting.
type settingReader struct {
	setting string
	read    func() error
}

// note records err if it concerns only one setting. It returns any other error.
func (u unreadSettings) note(setting string, err error) error {
	if !isOfOneSetting(err) {
		return err
	}
	u[setting] = err
	return nil
}

// readAll calls the readers in order, until one has an error that note does not record.
func (u unreadSettings) readAll(readers []settingReader) error {
	for _, r := range readers {
		if err := u.note(r.setting, r.read()); err != nil {
			return err
		}
	}
	return nil
}

func (t *translator) omitUnread(owner string, unread unreadSettings) {
	for _, setting := range slices.Sorted(maps.Keys(unread)) {
		t.omit("unread %s of %s: %v", setting, owner, unread[setting])
	}
}

// unreadRestriction returns why an unread setting may restrict the members of a project, or "".
func (t *translator) unreadRestriction(p project) string {
	hasQuota := slices.ContainsFunc(t.harbor.quotas, func(q quota) bool { return q.Ref.Name == p.Name })
	switch {
	case p.unread[immutabilitySetting] != nil:
		return "its immutability rules are unknown"
	case t.harbor.unread[quotasSetting] != nil && !hasQuota:
		return "its quota is unknown"
	}
	return ""
}
