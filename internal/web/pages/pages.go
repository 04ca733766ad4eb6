// Package pages has the sections of the console. Each has a function that returns it, files that are
// named after it, and a directory of templates and styles.
package pages

import (
	"embed"
	"io/fs"
)

//go:embed templates
var templates embed.FS

// filesOf returns the templates and styles of a section.
func filesOf(section string) fs.FS {
	files, _ := fs.Sub(templates, "templates/"+section) // fails only if the path is malformed
	return files
}
