package usage

import "strings"

// built adds the builder, base and source images of a Build or a BuildConfig.
func built(n *imageRefCollector, build object) {
	spec := in(build, "spec")
	for _, strategy := range []string{"sourceStrategy", "dockerStrategy", "customStrategy"} {
		n.addFrom(in(spec, "strategy", strategy, "from"), "")
	}
	for image := range list(in(spec, "source"), "images") {
		n.addFrom(in(image, "from"), "")
	}
}

// streamed adds the source and the current image of each tag of an image stream. It adds no older images of a tag,
// because the pruner decides how many of those to keep.
func streamed(n *imageRefCollector, stream object) {
	own, _ := in(stream, "metadata")["name"].(string)
	sourced := map[string]bool{}
	for tag := range list(in(stream, "spec"), "tags") {
		n.addFrom(in(tag, "from"), own)
		name, _ := tag["name"].(string)
		sourced[name] = in(tag, "from") != nil
	}
	for tag := range list(in(stream, "status"), "tags") {
		items, _ := tag["items"].([]any)
		if name, _ := tag["tag"].(string); len(items) == 0 || n.withoutPushed && !sourced[name] {
			continue
		}
		newest, _ := items[0].(object)
		if image, _ := newest["image"].(string); image != "" {
			n.add("@" + image)
		}
		n.add(newest["dockerImageReference"])
	}
}

// addFrom adds the image that an object reference of OpenShift names. own is the name of the image stream that has the
// reference, or "". Inside a stream, a reference may consist of a tag alone.
func (c *imageRefCollector) addFrom(from object, own string) {
	kind, _ := from["kind"].(string)
	text, _ := from["name"].(string)
	if text == "" {
		return
	}
	namespace, _ := from["namespace"].(string)
	if namespace == "" {
		namespace = c.namespace
	}
	switch kind {
	case "DockerImage":
		c.add(text)
	case "ImageStreamTag":
		if own != "" && !strings.Contains(text, ":") {
			text = own + ":" + text
		}
		c.add(namespace + "/" + text)
	case "ImageStreamImage":
		c.add(namespace + "/" + text)
	}
}
