package console

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// rolloutsForm asks whether to change a rollout, and changes it. rest is NAME/-/ACTION.
func (v *visit) rolloutsForm(rest string) (err error) {
	name, action, _ := strings.Cut(rest, "/-/")
	switch action {
	case "pause", "resume":
		err = v.pauseRollout(name, action == "pause")
	case api.PinUndo:
		err = v.pinRollout(api.RolloutPin{Name: name, Action: action}, "Undo", "Undo the last change of "+name+"?")
	case api.PinClear:
		err = v.pinRollout(api.RolloutPin{Name: name, Action: action}, "Unpin", "Unpin "+name+"?")
	case api.PinPromote:
		to := v.r.URL.Query().Get("to")
		err = v.pinRollout(api.RolloutPin{Name: to, Action: action, From: name}, "Promote", "Promote "+name+" to "+to+"?")
	case "":
		return errMethod
	default:
		return meta.ErrNotFound
	}
	if refused, is := refusal(err); is && refused.Code == http.StatusConflict {
		return v.done(rolloutPath(name), withWarnings("Nothing was changed.", refused.Message))
	}
	return err
}

func rolloutPath(name string) string { return rolloutsRoot + url.PathEscape(name) }

func (v *visit) rolloutQuestion(name, button, title string, lines ...string) question {
	return question{
		Crumbs: []crumb{{"Sites", sitesRoot}, {"Rollout " + name, rolloutPath(name)}, {button, v.r.URL.RequestURI()}},
		Title:  title, Lines: lines, Button: button, Back: rolloutPath(name),
	}
}

// withWarnings returns a result that warns unless all warnings are empty.
func withWarnings(title string, warnings ...string) result {
	r := result{Sign: "ok", Title: title}
	for _, text := range warnings {
		if text != "" {
			r.Sign = "warn"
			r.Lines = append(r.Lines, inWords(errors.New(text)))
		}
	}
	return r
}

func (v *visit) pauseRollout(name string, pause bool) error {
	button, effect := "Resume", "Its sites get the latest changes, including a change that waits for confirmation."
	if pause {
		button, effect = "Pause", "Its sites download nothing and move no tag for it. Withdrawals still apply."
	}
	if v.r.Method == http.MethodPost {
		changed, err := v.control().ChangeRollout(v.r.Context(), api.RolloutChange{Name: name, Pause: pause})
		if err != nil {
			return err
		}
		return v.done(rolloutPath(name), withWarnings(button+"d the rollout "+name+".", changed.Accepted, changed.Waits))
	}
	all, err := v.control().Rollouts(v.r.Context(), name)
	if err != nil {
		return err
	}
	q := v.rolloutQuestion(name, button, button+" the rollout "+name+"?", effect)
	for _, r := range all.Rollouts {
		if !pause && r.Problem != "" {
			q.Warning = inWords(errors.New(withoutCommand(r.Problem)))
		}
	}
	return v.ask(sitesKey, q)
}

// pinRollout shows what a pin would change. The form then pins exactly that revision, even if it is sent twice.
func (v *visit) pinRollout(pin api.RolloutPin, button, title string) error {
	pin.DryRun = v.r.Method != http.MethodPost
	pin.Expect = digest.Digest(v.r.PostForm.Get("revision"))
	p, err := v.control().PinRollout(v.r.Context(), pin)
	if err != nil {
		return err
	}
	if !pin.DryRun {
		warnings := []string{p.Waits}
		if p.Paused {
			warnings = append(warnings, "the rollout is paused, so its sites change nothing until you resume it")
		}
		return v.done(rolloutPath(p.Name), withWarnings(p.String(), warnings...))
	}
	q := v.rolloutQuestion(p.Name, button, title, "Its sites get the newest images, including those that you have undone.")
	if p.Revision != "" {
		q.Lines = []string{p.Name + " will be pinned to " + human.Digest(p.Revision) + ", and will not follow pushes."}
		q.Hidden = []hidden{{"revision", p.Revision.String()}}
	}
	q.Warning = strings.Join(v.warnings(), " ")
	if p.Change != "" {
		q.Lines = append(q.Lines, "Change at its sites: "+p.Change)
	}
	return v.ask(sitesKey, q)
}
