package archive

import (
	"path"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// format is a compression, archive or encryption format.
type format struct {
	name   string
	offset int
	magic  string
	// filter is a command that decompresses standard input to standard output, if there is one.
	filter []string
	// inPlace is a command that decompresses a file with one of the suffixes and keeps the original.
	inPlace   string
	suffixes  []string
	encrypted bool
}

// formats returns the known formats with their magic bytes (file(1), magic/Magdir/compress, archive).
func formats() []format {
	return []format{
		{name: "gzip", magic: "\x1f\x8b\x08", filter: []string{"gzip", "-dc"}, inPlace: "gunzip -k", suffixes: []string{".gz"}},
		{name: "zstd", magic: "\x28\xb5\x2f\xfd", filter: []string{"zstd", "-dc"}, inPlace: "unzstd", suffixes: []string{".zst"}},
		{name: "xz", magic: "\xfd7zXZ\x00", filter: []string{"xz", "-dc"}, inPlace: "unxz -k", suffixes: []string{".xz"}},
		{name: "bzip2", offset: 4, magic: "1AY&SY", filter: []string{"bzip2", "-dc"}, inPlace: "bunzip2 -k", suffixes: []string{".bz2"}},
		{name: "lz4", magic: "\x04\x22\x4d\x18", filter: []string{"lz4", "-dc"}, inPlace: "lz4 -dm", suffixes: []string{".lz4"}},
		{name: "lzip", magic: "LZIP", filter: []string{"lzip", "-dc"}, inPlace: "lzip -dk", suffixes: []string{".lz"}},
		{name: "lzop", magic: "\x89LZO\x00\r\n\x1a\n", filter: []string{"lzop", "-dc"}, inPlace: "lzop -d", suffixes: []string{".lzo"}},
		{name: "lzma", magic: "\x5d\x00\x00\x80\x00", filter: []string{"xz", "--format=lzma", "-dc"}, inPlace: "unlzma -k", suffixes: []string{".lzma"}},
		{name: "compress", magic: "\x1f\x9d", filter: []string{"gzip", "-dc"}, inPlace: "gunzip -k", suffixes: []string{".Z"}},
		{name: "base64", magic: "AAAAAAAAAAAEAAAAAAAAAO3aDO0C", filter: []string{"base64", "-di"}}, // a db's first page, as returned by Ansible's slurp
		{name: "zip", magic: "PK\x03\x04"},
		{name: "7z", magic: "7z\xbc\xaf\x27\x1c"},
		{name: "rar", magic: "Rar!\x1a\x07"},
		{name: "tar", offset: 257, magic: "ustar"},
		{name: "age", magic: "age-encryption.org/", encrypted: true},
		{name: "age", magic: "-----BEGIN AGE ENCRYPTED FILE-----", encrypted: true},
		{name: "gpg", magic: "-----BEGIN PGP MESSAGE-----", encrypted: true},
		{name: "openssl", magic: "Salted__", encrypted: true},
	}
}

// Command returns a shell command with which a user can extract a file of the given kind. The command
// keeps the file and does not overwrite existing ones. archive says that the content is a
// collection of named files. Command returns "" if no single command can extract the file.
func Command(file, kind string, archive bool) string {
	all := formats()
	i := slices.IndexFunc(all, func(packed format) bool { return packed.name == kind })
	if i < 0 || all[i].encrypted {
		return ""
	}
	packed, quoted := all[i], cmdline.QuoteShell(file)
	into := cmdline.QuoteShell(file + ".unpacked")
	switch {
	case kind == "zip":
		return "unzip -n " + quoted + " -d " + into
	case kind == "7z":
		return "7z x -aos " + quoted + " -o" + into
	case kind == "rar":
		return "unrar x -o- " + quoted + " " + cmdline.QuoteShell(file+".unpacked/")
	case archive:
		return "mkdir " + into + " && tar -xf " + quoted + " -C " + into
	case slices.Contains(packed.suffixes, path.Ext(file)):
		return packed.inPlace + " " + quoted
	}
	db := cmdline.QuoteShell(file + ".db")
	// With set -C, the shell refuses to overwrite an existing file.
	return "(set -C; " + strings.Join(packed.filter, " ") + " <" + quoted + " >" + db + ") && touch -r " + quoted + " " + db
}
