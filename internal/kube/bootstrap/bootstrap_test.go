package bootstrap

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/kube/bootstrap/bootstraptest"
)

const (
	fullToken = "K10abc::server:secret"
	current   = `{"ServerCA":{"Timestamp":"2026-02-01T00:00:00Z","Content":"Y2E="},"Future":1,"IPSECKey":{}}`
	older     = `{"ServerCA":"Y2E="}`
)

func TestPassword(t *testing.T) {
	for token, want := range map[string]string{
		"secret\n": "secret", fullToken + "\r\n": "secret", "K10abc::server:a:b::c": "a:b::c",
		"K10:::secret": "secret", "K10node:secret": "secret", "user:secret": "user:secret", "K10": "K10",
	} {
		if got := Password(token); got != want {
			t.Errorf("Password(%q) = %q, want %q", token, got, want)
		}
	}
}

func TestOpenReadsEveryFormat(t *testing.T) {
	for _, c := range []struct {
		name, passphrase, plain string
		modified                time.Time
	}{
		{"current", "secret", current, time.Date(2026, 2, 1, 0, 0, 0, 0, time.UTC)},
		{"without times", "secret", older, time.Time{}},
		{"whole token", fullToken, older, time.Time{}},
		{"no token", "", older, time.Time{}},
	} {
		e := Entries{}
		e.Add(bootstraptest.Seal(c.passphrase, []byte(c.plain)))
		d, err := e.Open("another", fullToken+"\n")
		f, _ := d.File(ServerCA)
		if err != nil || len(d.Files) != 1 || string(f.Content) != "ca" || !f.Modified.Equal(c.modified) {
			t.Errorf("%s: got %+v, %v", c.name, d, err)
		}
	}
}

func TestOpenTellsAWrongTokenFromDamage(t *testing.T) {
	key, value := bootstraptest.Seal("secret", []byte(current))
	e := Entries{}
	e.Add(key, nil)
	e.Add(Prefix+"other", value)
	if _, err := e.Open("secret"); !errors.Is(err, ErrNoData) {
		t.Errorf("a lock and another program's key: %v", err)
	}
	e.Add(key, value)
	if _, err := e.Open("another"); !errors.Is(err, ErrWrongToken) {
		t.Errorf("another token: %v", err)
	}
	if ids := e.TokenIDs(); !slices.Equal(ids, []string{"2bb80d537b1d"}) || ids[0] != TokenID(fullToken) {
		t.Errorf("TokenIDs() = %v", ids)
	}
	e.Add(key, value[:len(value)-8])
	if _, err := e.Open("secret"); !errors.Is(err, ErrDamaged) {
		t.Errorf("a truncated value: %v", err)
	}
}

func FuzzOpen(f *testing.F) {
	_, value := bootstraptest.Seal("secret", []byte(current))
	f.Add(value, fullToken)
	f.Add([]byte("salt:AAAA"), "K10::")
	f.Fuzz(func(t *testing.T, value []byte, token string) {
		if _, err := Open(value, token); err != nil && !errors.Is(err, ErrWrongToken) && !errors.Is(err, ErrDamaged) {
			t.Errorf("unexpected error: %v", err)
		}
	})
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(current))
	f.Add([]byte(older))
	f.Add([]byte(`{"../../etc/passwd":"Y2E=","EncryptionConfig":"e30="}`))
	f.Fuzz(func(t *testing.T, plain []byte) {
		d, _ := parse(plain)
		_, _ = d.Encryption()
		for _, file := range d.Files {
			if !filepath.IsLocal(file.Path) {
				t.Errorf("%q is outside the server's directory", file.Path)
			}
		}
	})
}
