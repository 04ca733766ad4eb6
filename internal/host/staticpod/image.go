package staticpod

import (
	"bytes"
	"regexp"
	"strings"
)

var imageField = regexp.MustCompile(`\bimage"?:[ \t]*["']?([\w.:/@-]+)`)

// Image returns the image of a manifest's first container, even if the manifest is invalid, or "".
func Image(manifest []byte) string {
	if pod, err := Read(manifest); err == nil {
		return pod.Main().Image
	}
	_, containers, _ := bytes.Cut(manifest, []byte("containers")) // not initContainers
	if m := imageField.FindSubmatch(containers); m != nil && bytes.Contains(containers[bytes.Index(containers, m[0]):], []byte("\n")) {
		return string(m[1]) // without the end of the line, it may be cut short
	}
	return ""
}

// WithImage returns a manifest whose first container has another image.
func WithImage(manifest []byte, image string) []byte {
	old := Image(manifest)
	return imageField.ReplaceAllFunc(manifest, func(field []byte) []byte {
		if prefix, ok := bytes.CutSuffix(field, []byte(old)); ok && string(imageField.FindSubmatch(field)[1]) == old {
			return []byte(string(prefix) + image)
		}
		return field
	})
}

// Tag returns the tag in an image's name, or "".
func Tag(image string) string {
	name, _, _ := strings.Cut(image, "@")
	_, tag, _ := strings.Cut(name[strings.LastIndex(name, "/")+1:], ":")
	return tag
}
