package cluster

import "testing"

func TestVaultSourceAt(t *testing.T) {
	if got, want := VaultSource(NewestBackup).At("15:04:05"), ParseSource("vault:newest@15:04:05"); got != want {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func TestParseSource(t *testing.T) {
	for text, want := range map[string]Source{
		"":                           {},
		"quorum":                     {Kind: SourceQuorum},
		"survivor:cp-1":              {Kind: SourceSurvivor, Name: "cp-1"},
		"vault:newest@15:04:05":      {Kind: SourceVault, Name: "newest@15:04:05"},
		"snapshot:cp-1:/b/12:00.db":  {Kind: SourceSnapshot, Host: "cp-1", Name: "/b/12:00.db"},
		"snapshot:/without/a/host":   {Kind: SourceFile, Name: "snapshot:/without/a/host"},
		"vault:":                     {Kind: SourceFile, Name: "vault:"},
		"live:1.db":                  {Kind: SourceFile, Name: "live:1.db"},
		"/backup/etcd-2026-01-02.db": {Kind: SourceFile, Name: "/backup/etcd-2026-01-02.db"},
	} {
		if got := ParseSource(text); got != want || got.String() != text {
			t.Errorf("ParseSource(%q) = %#v (%q), want %#v", text, got, got, want)
		}
	}
}
