package release

import (
	"encoding/json"
	"fmt"
	"io"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
)

const (
	// BootImagesFile is the ConfigMap in a release image that names the disk images of machines.
	BootImagesFile = "release-manifests/0000_50_installer_coreos-bootimages.yaml"
	// configMapBytesMax is the limit of Kubernetes.
	configMapBytesMax = 1 << 20
)

// KubeVirtImages returns the disk images for virtual machines in [BootImagesFile], by architectures such as x86_64.
func KubeVirtImages(r io.Reader) (map[string]string, error) {
	text, err := plain.ReadAll(r, BootImagesFile, configMapBytesMax)
	if err == nil {
		err = plain.CheckTyped(text)
	}
	if err != nil {
		return nil, err
	}
	var object struct {
		Data struct {
			Stream string `json:"stream"`
		} `json:"data"`
	}
	var stream struct {
		Architectures map[string]struct {
			Images struct {
				KubeVirt struct {
					Image string `json:"digest-ref"`
				} `json:"kubevirt"`
			} `json:"images"`
		} `json:"architectures"`
	}
	if err = yaml.Unmarshal(text, &object); err == nil {
		err = json.Unmarshal([]byte(object.Data.Stream), &stream)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", BootImagesFile, err)
	}
	disks := map[string]string{}
	for machine, a := range stream.Architectures {
		if image := a.Images.KubeVirt.Image; image != "" {
			disks[machine] = image
		}
	}
	return disks, nil
}
