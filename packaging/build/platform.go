package main

// A platform is a system for which a release has a program.
type platform struct {
	os, arch string // values of GOOS and GOARCH
}

// platforms returns the platforms of the job's programs. Only those of Linux also have packages and an image.
func (j buildJob) platforms() []platform {
	var all []platform
	for _, arch := range j.archs {
		all = append(all, platform{"linux", arch})
	}
	if j.laptops {
		all = append(all, platform{"windows", "amd64"}, platform{"darwin", "arm64"})
	}
	return all
}

// name identifies the platform in the names of intermediate files and bills of materials. It omits "linux".
func (p platform) name() string {
	if p.os == "linux" {
		return p.arch
	}
	return p.os + "_" + p.arch
}

// programSuffix returns the end of the name of the released program.
func (p platform) programSuffix() string {
	suffix := p.os + "_" + p.arch
	if p.os == "windows" {
		return suffix + ".exe"
	}
	return suffix
}
