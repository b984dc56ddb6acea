package resource

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/tls/certfile"
)

// SecretKind is the name of the kind Secret.
const SecretKind = "Secret"

func secretKind() Kind {
	return Kind{
		Name: SecretKind, Version: "v1", Plural: "secrets", Short: "secret", Namespace: SecretNamespace,
		funcs: kindFuncsOf(kindFuncs[*corev1.Secret]{
			validate: validateSecret, mistakes: secretMistakes,
			hide: hideSecret, unhide: unhideSecret, hideChange: hideBelow("data."),
		}),
	}
}

// ConfigMapKind is the name of the kind ConfigMap.
const ConfigMapKind = "ConfigMap"

func configMapKind() Kind {
	return Kind{
		Name: ConfigMapKind, Version: "v1", Plural: "configmaps", Short: "configmap", Alias: "cm",
		Namespace: ConfigMapNamespace,
		funcs: kindFuncsOf(kindFuncs[*corev1.ConfigMap]{
			validate: func(o *corev1.ConfigMap, p *problems) { validateKeys(o.Data, p) },
		}),
	}
}

// SecretData returns the data of a stored Secret. The caller must not show the values.
func SecretData(doc []byte) (map[string][]byte, error) {
	var o corev1.Secret
	if err := json.Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", SecretKind, err)
	}
	replaceNullValues(&o)
	return o.Data, nil
}

// ConfigMapData returns the text and the binary data of a stored ConfigMap in one map.
func ConfigMapData(doc []byte) (map[string][]byte, error) {
	var o corev1.ConfigMap
	if err := json.Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", ConfigMapKind, err)
	}
	data := map[string][]byte{}
	for key, v := range o.Data {
		data[key] = []byte(v)
	}
	maps.Copy(data, o.BinaryData)
	return data, nil
}

func validateSecret(o *corev1.Secret, p *problems) {
	keys := map[string]bool{}
	for key := range o.Data {
		keys[key] = true
	}
	for key := range o.StringData {
		keys[key] = true
	}
	for _, key := range sortedKeys(keys) {
		if shown, hint := withoutValue(key); shown != key {
			p.add("data", "key %q: expected letters, digits, -, _ and dots%s", shown, hint)
			delete(keys, key)
		}
	}
	validateKeys(keys, p)
	if o.Type != corev1.SecretTypeTLS {
		return
	}
	for _, key := range []string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey} {
		if !keys[key] {
			p.add("data", "a Secret of type %s needs the key %s", o.Type, key)
		}
	}
}

// rejectNullValues reports the values of a Secret that are null. The decoder would store them as empty values.
func rejectNullValues(secret map[string]any, p *problems) {
	for _, field := range []string{"data", "stringData"} {
		values, _ := secret[field].(map[string]any)
		for _, key := range sortedKeys(values) {
			if shown, _ := withoutValue(key); values[key] == nil && shown == key { // validateSecret reports other keys
				p.add(field+"."+key, "has no value; YAML reads ~, null, and text that begins with # or & as nothing. "+
					`Put the value in straight quotes, or write "" for an empty one`)
			}
		}
	}
}

// replaceNullValues makes the null values of a stored Secret empty, so that users can apply it again. Old Secrets
// can have such values. It ignores other kinds.
func replaceNullValues(object any) {
	o, is := object.(*corev1.Secret)
	if !is {
		return
	}
	for key, value := range o.Data {
		if value == nil {
			o.Data[key] = []byte{}
		}
	}
}

// secretMistakes reports logins that are not JSON, and a key that cannot be used with its certificate.
func secretMistakes(o *corev1.Secret, p *problems) {
	value := func(key string) (content []byte, path string) {
		switch text, given := o.StringData[key]; {
		case text == Hidden:
			return nil, ""
		case given:
			return []byte(text), "stringData." + key
		}
		return o.Data[key], "data." + key
	}
	for _, key := range []string{corev1.DockerConfigJsonKey, corev1.DockerConfigKey} {
		text, path := value(key)
		if len(text) == 0 {
			continue
		}
		if err := plain.UnmarshalJSON(text, new(map[string]json.RawMessage)); errors.As(err, new(*plain.Typo)) {
			p.add(path, "%v", err)
		} else if err != nil {
			p.add(path, `expected JSON such as {"auths": {…}}`)
		}
	}
	cert := certfile.File{Name: corev1.TLSCertKey}
	key := certfile.File{Name: corev1.TLSPrivateKeyKey}
	cert.Content, _ = value(cert.Name)
	if _, err := cert.Authorities(); err != nil {
		return // the certificate may come later; until then, the status of its route names the problem
	}
	var path string
	if key.Content, path = value(key.Name); len(key.Content) > 0 {
		if _, err := certfile.ParsePair(cert, key, time.Time{}); err != nil { // the time only orders a chain
			p.add(path, "%v", err)
		}
	}
}

// validateKeys reports the keys of data that Kubernetes does not allow.
func validateKeys[V any](data map[string]V, p *problems) {
	for _, key := range sortedKeys(data) {
		if bad := validation.IsConfigMapKey(key); len(bad) > 0 {
			p.add("data", "key %q: %s", key, bad[0])
		}
	}
}

// hideSecret moves all keys to stringData, because [Hidden] would not be readable in base64.
func hideSecret(o *corev1.Secret) {
	o.StringData = map[string]string{}
	for key := range o.Data {
		o.StringData[key] = Hidden
	}
	o.Data = nil
}

// unhideSecret moves stringData to data. A key with the value [Hidden] keeps its stored value.
func unhideSecret(o, stored *corev1.Secret) error {
	if o.Data == nil {
		o.Data = map[string][]byte{}
	}
	for key, v := range o.StringData {
		if v != Hidden {
			o.Data[key] = []byte(v)
			continue
		}
		kept, ok := stored.Data[key]
		if !ok {
			return fmt.Errorf("stringData.%s: %s keeps the value that is stored, and there is none", key, Hidden)
		}
		o.Data[key] = kept
	}
	o.StringData = nil
	return nil
}
