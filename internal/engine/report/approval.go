package report

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ApprovalText translates the note of an approval, which the journal has only in English. A note in an
// unknown form is returned as it is.
func ApprovalText(note string) i18n.Text {
	way, accepted, _ := strings.Cut(note, ": loss ")
	parts := strings.Split(accepted, ", ")
	loss := i18n.Verbatim(parts[0])
	if parts[0] == "unknown" {
		loss = i18n.Textf("unknown")
	}
	text, ok := map[string]i18n.Text{
		"accepted by flag":            i18n.Textf("accepted by flag: loss %s", loss),
		"accepted at the terminal":    i18n.Textf("accepted at the terminal: loss %s", loss),
		"accepted in the web console": i18n.Textf("accepted in the web console: loss %s", loss),
	}[way]
	if !ok {
		return i18n.Verbatim(note)
	}
	for _, part := range parts[1:] {
		switch pods, endsPods := strings.CutPrefix(part, "the end of "); {
		case endsPods:
			text = i18n.Textf("%s, pods to terminate: %s", text, strings.TrimSuffix(pods, " pods"))
		case part == "the earlier CA":
			text = i18n.Textf("%s, the earlier CA", text)
		case part == "an untrusted backup":
			text = i18n.Textf("%s, an untrusted backup", text)
		default:
			return i18n.Verbatim(note)
		}
	}
	return text
}
