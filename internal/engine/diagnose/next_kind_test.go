package diagnose

import "testing"

func TestNextKindAcceptsBothSpellings(t *testing.T) {
	for next, want := range map[string]NextKind{
		"salvor plan":           NextPlain,
		"salvor case plan":      NextPlain,
		"sudo salvor case plan": NextSpecific,
		"salvor case resume":    NextOther,
	} {
		if got := (Diagnosis{Next: next}).NextKind(); got != want {
			t.Errorf("%s: got %v, want %v", next, got, want)
		}
	}
}
