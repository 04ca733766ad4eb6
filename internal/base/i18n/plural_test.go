package i18n

import "testing"

func TestCountOfOne(t *testing.T) {
	for want, text := range map[string]Text{
		"1 copy on 1 medium (a)":      Textf("%d copies on %d media (%s)", 1, 1, "a"),
		"0 copies, 11 files, 1 file.": Textf("%d copies, %d files, %d files.", 0, 11, 1),
		"1 running pod that is new":   Textf("%d running pods that are new", 1),
		"1 node in the data has pods": Textf("%d nodes in the data have pods", 1),
		"1 member is serving":         Textf("All %d members are serving", 1),
		"1 of 3 members":              Textf("%d of %d members", 1, 3),
		"entry 1 follows":             Textf("entry %d follows", 1),
		"open 1 files":                Textf("open %s", "1 files"),
		"LOSS: at least 1 revision, affecting at least 1 object.": New("loss.objects", 1, 1),
	} {
		if got := text.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
