package cases

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/workflow"
)

// maxFacts limits the size of a facts file, in bytes.
const maxFacts = 256 << 20

// LoadObservation reads stored facts from a case, a facts file or an evidence archive, and diagnoses
// them again. The same facts always produce the same diagnosis.
func LoadObservation(w *workflow.Workflow, from string) (workflow.Observation, error) {
	if info, err := os.Stat(from); err != nil {
		if known := filepath.Join(w.Cases, from); from == filepath.Base(from) {
			if _, err := os.Stat(known); err == nil {
				return LoadObservation(w, known) // the name of a case
			}
		}
		return workflow.Observation{}, i18n.Errorf("read stored facts: %w", err)
	} else if info.IsDir() {
		if _, err := casefile.Open(from); errors.Is(err, casefile.ErrFormat) {
			return workflow.Observation{}, err
		}
		from = filepath.Join(from, casefile.FactsFile)
	}
	f, err := os.Open(from)
	if err != nil {
		return workflow.Observation{}, i18n.Errorf("read stored facts: %w", err)
	}
	defer f.Close()
	var facts cluster.Facts
	if strings.HasSuffix(from, ".tgz") || strings.HasSuffix(from, ".tar.gz") {
		err = factsFromArchive(f, &facts)
	} else {
		err = json.NewDecoder(io.LimitReader(f, maxFacts)).Decode(&facts)
	}
	if err != nil {
		return workflow.Observation{}, i18n.Errorf("read facts from %s: %w", from, err)
	}
	if len(facts.Config.Hosts) == 0 {
		return workflow.Observation{}, i18n.Errorf("read facts from %s: not a Salvor facts file", from)
	}
	return workflow.Observation{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}, nil
}

// factsFromArchive decodes facts.json from an evidence archive.
func factsFromArchive(f io.Reader, into *cluster.Facts) error {
	z, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	defer z.Close()
	t := tar.NewReader(z)
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return i18n.Errorf("the archive has no %s", casefile.FactsFile)
		}
		if err != nil {
			return err
		}
		if path.Base(h.Name) == casefile.FactsFile {
			return json.NewDecoder(io.LimitReader(t, maxFacts)).Decode(into)
		}
	}
}
