package archive

import (
	"path"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// way is one way to pack a file.
type way struct {
	name  string
	at    int
	magic string
	// out unpacks its standard input to its standard output; empty where nothing
	// does.
	out []string
	// beside unpacks a file whose name ends in one of these, and leaves it there.
	beside   string
	suffixes []string
	sealed   bool
}

// kinds are known by their first bytes (file(1), magic/Magdir/compress, archive).
func kinds() []way {
	return []way{
		{name: "gzip", magic: "\x1f\x8b\x08", out: []string{"gzip", "-dc"}, beside: "gunzip -k", suffixes: []string{".gz"}},
		{name: "zstd", magic: "\x28\xb5\x2f\xfd", out: []string{"zstd", "-dc"}, beside: "unzstd", suffixes: []string{".zst"}},
		{name: "xz", magic: "\xfd7zXZ\x00", out: []string{"xz", "-dc"}, beside: "unxz -k", suffixes: []string{".xz"}},
		{name: "bzip2", at: 4, magic: "1AY&SY", out: []string{"bzip2", "-dc"}, beside: "bunzip2 -k", suffixes: []string{".bz2"}},
		{name: "lz4", magic: "\x04\x22\x4d\x18", out: []string{"lz4", "-dc"}, beside: "lz4 -dm", suffixes: []string{".lz4"}},
		{name: "lzip", magic: "LZIP", out: []string{"lzip", "-dc"}, beside: "lzip -dk", suffixes: []string{".lz"}},
		{name: "lzop", magic: "\x89LZO\x00\r\n\x1a\n", out: []string{"lzop", "-dc"}, beside: "lzop -d", suffixes: []string{".lzo"}},
		{name: "lzma", magic: "\x5d\x00\x00\x80\x00", out: []string{"xz", "--format=lzma", "-dc"}, beside: "unlzma -k", suffixes: []string{".lzma"}},
		{name: "compress", magic: "\x1f\x9d", out: []string{"gzip", "-dc"}, beside: "gunzip -k", suffixes: []string{".Z"}},
		{name: "base64", magic: "AAAAAAAAAAAEAAAAAAAAAO3aDO0C", out: []string{"base64", "-di"}}, // of a db's first page, as Ansible's slurp gives it
		{name: "zip", magic: "PK\x03\x04"},
		{name: "7z", magic: "7z\xbc\xaf\x27\x1c"},
		{name: "rar", magic: "Rar!\x1a\x07"},
		{name: "tar", at: 257, magic: "ustar"},
		{name: "age", magic: "age-encryption.org/", sealed: true},
		{name: "age", magic: "-----BEGIN AGE ENCRYPTED FILE-----", sealed: true},
		{name: "gpg", magic: "-----BEGIN PGP MESSAGE-----", sealed: true},
		{name: "openssl", magic: "Salted__", sealed: true},
	}
}

// Command is what a person types to unpack a file, for a shell. Nothing that lies
// there already is written over, and the file stays. Archive tells that there are
// files in it by their own names; empty for what no single command opens.
func Command(file, kind string, archive bool) string {
	all := kinds()
	i := slices.IndexFunc(all, func(k way) bool { return k.name == kind })
	if i < 0 || all[i].sealed {
		return ""
	}
	k, f := all[i], cmdline.QuoteShell(file)
	into := cmdline.QuoteShell(file + ".unpacked")
	switch {
	case kind == "zip":
		return "unzip -n " + f + " -d " + into
	case kind == "7z":
		return "7z x -aos " + f + " -o" + into
	case kind == "rar":
		return "unrar x -o- " + f + " " + cmdline.QuoteShell(file+".unpacked/")
	case archive:
		return "mkdir " + into + " && tar -xf " + f + " -C " + into
	case slices.Contains(k.suffixes, path.Ext(file)):
		return k.beside + " " + f
	}
	db := cmdline.QuoteShell(file + ".db")
	return strings.Join(k.out, " ") + " <" + f + " >" + db + " && touch -r " + f + " " + db
}
