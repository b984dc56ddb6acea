package console

import (
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/appliance/plain/human"
)

const (
	// deniedView is the view of the Security page that has only the denied images.
	deniedView = "denied"
	// deniedMax is how many images each list of that view has.
	deniedMax = 200
)

// verdictLabel returns the label for the state of a verdict, or nil if there is none.
func verdictLabel(state string) *label {
	switch state {
	case string(api.VerdictPassed):
		return &label{"pf-m-green", "ok", api.Verdict{State: api.VerdictPassed}.Title()}
	case string(api.VerdictWaiting):
		return &label{"pf-m-orange", "clock", api.Verdict{State: api.VerdictWaiting}.Title()}
	case string(api.VerdictFailed):
		return &label{"pf-m-red", "danger", api.Verdict{State: api.VerdictFailed}.Title()}
	case string(api.VerdictBlocked):
		return &label{"pf-m-red", "lock", api.Verdict{State: api.VerdictBlocked}.Title()}
	default:
		return nil
	}
}

// A deniedCard lists the images with one verdict.
type deniedCard struct {
	catalog.DeniedList
	Title, Effect string
	TimeTitle     string
	HasReasons    bool
}

// deniedCards returns the lists of denied images that are not known to be empty. They need no Scanner.
func (pr *pageRequest) deniedCards(limit int) (cards []deniedCard, err error) {
	const onlyPushers = "Only users who can push to the repository can pull these images"
	d, err := pr.Catalog.Denied(pr.r.Context(), pr.viewer, limit)
	for _, card := range []deniedCard{
		{
			DeniedList: d.Blocked, Title: "Blocked images", TimeTitle: "Blocked", HasReasons: true,
			Effect: "Only administrators can pull these images, or unblock them.",
		},
		{
			DeniedList: d.Failed, Title: "Images that failed the gate", TimeTitle: "Pushed", HasReasons: true,
			Effect: onlyPushers + ". An administrator can make an exception.",
		},
		{
			DeniedList: d.Waiting, Title: "Images waiting for a scan", TimeTitle: "Pushed",
			Effect: onlyPushers + " until they pass the gate.",
		},
	} {
		if card.Total > 0 || card.Incomplete {
			cards = append(cards, card)
		}
	}
	return cards, err
}

// Expandable reports whether the view of the denied images has more rows than the card.
func (c deniedCard) Expandable() bool { return len(c.Items) < min(c.Total, deniedMax) }

// Name returns the repository of an image, with its tag if it has one.
func (deniedCard) Name(i catalog.DeniedImage) string {
	if i.Tag == "" {
		return string(i.Repository)
	}
	return string(i.Repository) + ":" + human.Tag(i.Tag)
}

// Link returns the address of an image's page.
func (deniedCard) Link(i catalog.DeniedImage) string {
	if i.Tag == "" {
		return imagesRoot + string(i.Repository) + "@" + i.Digest.String()
	}
	return imagesRoot + string(i.Repository) + ":" + string(i.Tag) + "?platform=" + i.Digest.String()
}
