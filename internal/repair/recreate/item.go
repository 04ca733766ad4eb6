package recreate

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Item is an object of a plan: what is done with it, and which content it gets. The
// content itself lies elsewhere: it may be a secret.
type Item struct {
	Ref
	Change Change `json:"change"`
	// SHA256 is the digest of the content; empty where none is sent.
	SHA256 string `json:"sha256,omitempty"`
}

// Work is a set of objects, and where what belongs to them lies.
type Work struct {
	Objects []Item `json:"objects"`
	// From is the folder with the files of their contents, an object in each line. It goes
	// when all are made.
	From string `json:"from"`
	// Aside is the folder for what stood in their place, and for what was made.
	Aside string `json:"aside"`
	// Manager is the name in which they are written.
	Manager string `json:"manager"`
}

// Encode gives an object as it is kept and digested: the same content is always the same
// text.
func Encode(body map[string]any) ([]byte, error) {
	b, err := json.Marshal(body)
	if err != nil {
		return nil, i18n.Errorf("encode an object: %w", err)
	}
	return b, nil
}

// packSize is how much one file of contents holds, in bytes, if it is not a single one.
const packSize = 2 << 20

// Pack puts the contents of objects into few files: each that is written has its price.
func Pack(contents [][]byte) [][]byte {
	var out [][]byte
	for _, c := range contents {
		if n := len(out); n == 0 || len(out[n-1])+len(c) > packSize {
			out = append(out, nil)
		}
		out[len(out)-1] = append(append(out[len(out)-1], c...), '\n')
	}
	return out
}

// Mark tells by a digest what people and their programs have written in an object.
func Mark(r Ref, body map[string]any) (string, error) {
	b, err := Encode(Bare(r, body))
	return Digest(b), err
}

// Digest tells a content by its sha256.
func Digest(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}
