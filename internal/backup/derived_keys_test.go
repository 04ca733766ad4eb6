package backup

import (
	"strings"
	"testing"
)

func TestDerivedKeysNeverChange(t *testing.T) {
	const want = `SALVOR-SIGN-1:frcfmZ5MpMzlyaODZ+M7g2KT1O74xqQOJAYRlYBiO4U=
AGE-SECRET-KEY-1L2SK4U5HFR2YEGCSFPNYZF2XT939H7EVVWP0NSDNW6X78C6FCRYQP3RP5N
ca5b0bcce427217cdcf4854ba6a523eae2912240c9d6138ebc5a150b01744074
`
	seed := strings.Repeat("x", minSeedLength) + "\n"
	keys, err := DeriveKeys(seed)
	if got := string(keys.Signing) + string(keys.Identity) + string(keys.Peer); err != nil || got != want {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
	if _, err := Recipient(keys.Identity); err != nil {
		t.Errorf("age rejects the identity: %v", err)
	}
	if _, err := DeriveKeys(seed[1:]); err == nil {
		t.Error("got keys for a short seed, want an error")
	}
}
