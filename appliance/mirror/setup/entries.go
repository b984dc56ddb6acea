package setup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
)

// defaultCAs is the ConfigMap for CA certificates, unless image.config names another.
const defaultCAs = "upstream-ca"

// edits returns the changes that q asks for, in the order in which they must be stored.
func (s Setup) edits(q api.UpstreamSetup, t Target) (all []edit, err error) {
	image, err := s.Objects.Get(kindOf(resource.ImageKind), resource.SingleName)
	if err != nil {
		return nil, err
	}
	trusted, err := resource.TrustedCA(image.Doc)
	if err != nil {
		return nil, err
	}
	if q.CA != "" {
		all = append(all, setCA(cmp.Or(trusted, defaultCAs), t.host(), q.CA))
	}
	if q.CA != "" && trusted == "" {
		all = append(all, trustDefaultCAs())
	}
	if q.Insecure != nil && *q.Insecure != s.Objects.Sources().Insecure(anyRepository(t.host())) {
		all = append(all, setInsecure(t.host(), *q.Insecure))
	}
	if q.Username != "" || q.Anonymous {
		all = append(all, setLogin(t.host(), q.Username, q.Password))
	}
	if q.Create {
		all = append(all, create(t, q))
	} else if q.Offline != nil || q.PlainNames != nil {
		all = append(all, editSwitches(t, q))
	}
	return all, nil
}

func setCA(configMap, host, ca string) edit {
	return edit{resource.ConfigMapKind, configMap, func(o object) error {
		ofHost := func(key string, _ any) bool { return naming.IsCAKeyOf(key, host) }
		maps.DeleteFunc(o.part("data"), ofHost)
		maps.DeleteFunc(o.part("binaryData"), ofHost)
		o.part("data")[naming.CAKey(host)] = ca
		return nil
	}}
}

func trustDefaultCAs() edit {
	return edit{resource.ImageKind, resource.SingleName, func(o object) error {
		reference := o.part("spec").part("additionalTrustedCA")
		if name, _ := reference["name"].(string); name != "" && name != defaultCAs {
			return fmt.Errorf("%w: image.config has just got the ConfigMap %s; try again", api.ErrConflict, name)
		}
		reference["name"] = defaultCAs
		return nil
	}}
}

func setInsecure(host string, insecure bool) edit {
	return edit{resource.ImageKind, resource.SingleName, func(o object) error {
		lists := o.part("spec").part("registrySources")
		entries, _ := lists["insecureRegistries"].([]any)
		entries = slices.DeleteFunc(entries, func(entry any) bool { return naming.SameHost(fmt.Sprint(entry), host) })
		if insecure {
			entries = append(entries, host)
		}
		lists["insecureRegistries"] = entries
		sources, err := read(o, resource.ReadSources)
		if err == nil && !insecure && sources.Insecure(anyRepository(host)) {
			return fmt.Errorf("%w: an entry of insecureRegistries covers %s and other registries; "+
				"change it with skerry edit image.config", api.ErrConflict, host)
		}
		return err
	}}
}

func setLogin(host, user, password string) edit {
	return edit{resource.SecretKind, resource.PullSecret, func(o object) error {
		if len(o) == 0 {
			o["type"] = "kubernetes.io/dockerconfigjson"
		}
		data, err := read(o, resource.SecretData)
		if err != nil {
			return err
		}
		if o["data"], err = remote.WithLogin(data, host, user, password); err != nil {
			return fmt.Errorf("%w: correct secret/%s first: %w", api.ErrConflict, resource.PullSecret, err)
		}
		return nil
	}}
}

func create(t Target, q api.UpstreamSetup) edit {
	return edit{resource.UpstreamKind, t.Name, func(o object) error {
		if len(o) > 0 && !q.Replace {
			return fmt.Errorf("%w: upstream/%s already exists; change it with skerry upstream edit, or add --replace",
				api.ErrConflict, t.Name)
		}
		clear(o)
		o.part("spec")["registry"] = t.Registry
		setSwitches(o.part("spec"), q)
		return nil
	}}
}

func editSwitches(t Target, q api.UpstreamSetup) edit {
	return edit{resource.UpstreamKind, t.Name, func(o object) error {
		if len(o) == 0 {
			return fmt.Errorf("%w: upstream/%s has just been deleted", api.ErrConflict, t.Name)
		}
		setSwitches(o.part("spec"), q)
		return nil
	}}
}

func setSwitches(spec object, q api.UpstreamSetup) {
	if q.Offline != nil {
		spec["offline"] = *q.Offline
	}
	if q.PlainNames != nil {
		spec["plainNames"] = *q.PlainNames
	}
}
