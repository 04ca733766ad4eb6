package page

import (
	"bytes"
	"io/fs"
	"net/http"
	"time"
)

// addAssets serves the script, the icons, and one stylesheet that includes those of the sections.
func (s Site) addAssets(mux *http.ServeMux) error {
	assets, err := fs.Sub(files, "assets")
	if err != nil {
		return err
	}
	sources := []fs.FS{assets}
	for _, section := range s.Sections {
		sources = append(sources, section.Files)
	}
	var styles []byte
	for _, source := range sources {
		names, _ := fs.Glob(source, "*.css") // fails only if the pattern is malformed
		for _, name := range names {
			b, err := fs.ReadFile(source, name)
			if err != nil {
				return err
			}
			styles = append(styles, b...)
		}
	}
	mux.HandleFunc("GET "+s.Base+"/assets/{name}", func(w http.ResponseWriter, r *http.Request) {
		// Base differs in each run of the console, so a cached asset is never outdated.
		w.Header().Set("Cache-Control", "private, max-age=86400")
		if name := r.PathValue("name"); name == "console.css" {
			http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(styles))
		} else {
			http.ServeFileFS(w, r, assets, name)
		}
	})
	return nil
}
