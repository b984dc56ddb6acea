package console

import (
	"net/http"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

const requestedKey = "requested"

// A requestedPage is one page of the requested images. A fleet can report thousands of them, with as many remarks.
type requestedPage struct {
	paging

	Missing         []api.Missing
	Problems, Notes []string
}

// requestedSection lists the absent images that clients have asked for, or sends that list as a file.
func (pr *pageRequest) requestedSection(rest string) error {
	const file = "requested.txt"
	if rest != "" && rest != file {
		return meta.ErrNotFound
	}
	list, err := pr.apiClient().Ready(pr.r.Context(), api.ReadyRequest{Requested: true})
	if err != nil {
		return err
	}
	if rest == "" {
		return pr.showRequested(list)
	}

	pr.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	pr.w.Header().Set("Content-Disposition", `attachment; filename="`+file+`"`)
	_, _ = pr.w.Write(list.RequestsFile()) // fails only if the browser has disconnected
	return nil
}

func (pr *pageRequest) showRequested(list api.Readiness) error {
	const remarksMax, clientsMax = 10, 5
	p := requestedPage{Problems: human.First(list.Problems, remarksMax), Notes: human.First(list.Notes, remarksMax)}
	if len(list.Problems) > remarksMax {
		p.Problems[remarksMax] += ", which are in the downloaded list"
	}

	p.Missing, p.paging = onePage(pr, list.Missing, func(m api.Missing) []string {
		return append([]string{m.Name}, m.NeededBy...)
	})
	for i := range p.Missing {
		p.Missing[i].NeededBy = human.First(p.Missing[i].NeededBy, clientsMax)
	}
	return pr.show(http.StatusOK, "requested.html", "Requested images", requestedKey, p)
}

// dismissRequest takes an image off the list.
func (pr *pageRequest) dismissRequest(string) error {
	name := pr.r.PostForm.Get("image")
	result := formResult{Sign: "ok", Title: name + " was dismissed. It returns if a client asks for it again."}
	if _, err := pr.apiClient().DismissRequests(pr.r.Context(), name); err != nil {
		m, ok := formErrorOf(err)
		if !ok {
			return err
		}
		result = formResult{Sign: "warn", Title: "Nothing was dismissed.", Lines: []string{m.Error}}
	}
	return pr.redirectWithResult(root+requestedKey+"/", result)
}
