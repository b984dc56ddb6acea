package main

import "testing"

func TestMalformedPublishersAreRejected(t *testing.T) {
	for _, p := range []publisher{
		{homepage: "example.org"},
		{homepage: "ftp://example.org"},
		{homepage: "https://example.org/\nDepends: x"},
		{maintainer: "Ann Lee"},
		{maintainer: "ann@example.org"},
		{maintainer: "Ann\nLee <ann@example.org>"},
	} {
		if _, err := newPublisher(p.homepage, p.maintainer); err == nil {
			t.Errorf("%q is accepted", p)
		}
	}
}

func TestTheImageNamesOnlyAGivenPublisher(t *testing.T) {
	for _, given := range []publisher{{}, {"https://example.org/skerry", "Ann O'Lee <ann@example.org>"}} {
		p, err := newPublisher(given.homepage, given.maintainer)
		if err != nil {
			t.Fatal(err)
		}
		labels := buildJob{publisher: p}.labels()
		got := publisher{labels["org.opencontainers.image.url"], labels["org.opencontainers.image.authors"]}
		if got != given {
			t.Errorf("the labels name %q, want %q", got, given)
		}
	}
}
