package console

import (
	"strings"

	"skerry.dev/skerry/appliance/api"
)

// A diskUsage describes the disk usage of a node.
type diskUsage struct {
	Node  string
	Used  string // in percent
	Total int64
	Bar   bar
	Lines []diskLine
}

// A diskLine is one category of the disk usage.
type diskLine struct {
	Class, Name string
	Bytes       int64
}

func scansLine(u api.DiskUsage) diskLine { return diskLine{"sk-scans", "Vulnerability scans", u.Scans} }

// diskUsageOf prepares the figures of skerry disk for display.
func diskUsageOf(u api.DiskUsage) *diskUsage {
	lines := []diskLine{{"sk-own", "Layer replicas", u.Blobs}}
	if u.ImagesHere {
		lines = nil
		for _, k := range imageKinds(u) {
			lines = append(lines, k.diskLine)
		}
	}
	lines = append(lines,
		diskLine{"sk-wait", "Uploads, metadata, log and reserve", u.Uploads + u.Quarantine + u.Metadata + u.Log + u.Reserve},
		scansLine(u),
		diskLine{"sk-other", "Other files", u.Other},
	)
	d := &diskUsage{Node: u.Node, Used: humanPercent(percent(u.Total-u.Free, u.Total)), Total: u.Total}
	var shares []barValue
	var says []string
	for _, l := range lines {
		if l.Bytes == 0 && l.Class != "sk-own" {
			continue
		}
		d.Lines = append(d.Lines, l)
		shares = append(shares, barValue{l.Class, l.Bytes})
		says = append(says, l.Name+" "+humanPercent(percent(l.Bytes, u.Total)))
	}
	if u.FreeUnknown {
		d.Used = "An unknown part"
	} else {
		d.Lines = append(d.Lines, diskLine{"sk-free", "Free", u.Free})
	}
	d.Bar = newBar("", "Disk: "+strings.Join(says, ", "), u.Total, shares...)
	return d
}
