package userfile

import "testing"

func TestDecode(t *testing.T) {
	for saved, want := range map[string]string{
		"": "", "a": "a", "pä": "pä", "\ufeffpä": "pä", "\xff\xfep\x00\xe4\x00": "pä", "\xfe\xff\x00p\x00\xe4": "pä", "p\xe4\xff": "p\xe4\xff",
	} {
		if got := string(Decode([]byte(saved))); got != want {
			t.Errorf("Decode(%q) = %q, want %q", saved, got, want)
		}
	}
}
