package archive

import (
	"bufio"
	"encoding/base64"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// format is a compression, archive or encryption format.
type format struct {
	name   string
	offset int
	magic  string
	// matches recognizes a format that has no single magic string.
	matches func(head []byte) bool
	// decompress is set if Salvor has a decompressor of its own.
	decompress func(*bufio.Reader) (io.ReadCloser, error)
	// filter is a command that decompresses standard input to standard output, if there is one.
	filter []string
	// inPlace is a command that decompresses a file with one of the suffixes and keeps the original.
	inPlace   string
	suffixes  []string
	encrypted bool
}

// zstdAnyWindow lets the zstd program read what was compressed with any value of --long.
const zstdAnyWindow = "--long=31"

// formats returns the known formats with their magic bytes (file(1), magic/Magdir/compress, archive).
func formats() []format {
	return []format{
		{name: "tar", matches: isTar}, // first, because it starts with a file name
		{name: "gzip", magic: "\x1f\x8b\x08", decompress: newGzipReader, filter: []string{"gzip", "-dc"}, inPlace: "gunzip -k", suffixes: []string{".gz"}},
		{name: "zstd", matches: isZstd, decompress: newZstdReader, filter: []string{"zstd", "-dc", zstdAnyWindow}, inPlace: "unzstd " + zstdAnyWindow, suffixes: []string{".zst"}},
		{name: "xz", magic: "\xfd7zXZ\x00", decompress: newXZReader, filter: []string{"xz", "-dc"}, inPlace: "unxz -k", suffixes: []string{".xz"}},
		{name: "bzip2", offset: 4, magic: "1AY&SY", decompress: newBzip2Reader, filter: []string{"bzip2", "-dc"}, inPlace: "bunzip2 -k", suffixes: []string{".bz2"}},
		{name: "zlib", matches: isZlib, decompress: newZlibReader, filter: []string{"pigz", "-dzc"}},
		{name: "lz4", magic: "\x04\x22\x4d\x18", filter: []string{"lz4", "-dc"}, inPlace: "lz4 -dm", suffixes: []string{".lz4"}},
		{name: "lzip", magic: "LZIP", filter: []string{"lzip", "-dc"}, inPlace: "lzip -dk", suffixes: []string{".lz"}},
		{name: "lzop", magic: "\x89LZO\x00\r\n\x1a\n", filter: []string{"lzop", "-dc"}, inPlace: "lzop -d", suffixes: []string{".lzo"}},
		{name: "lzma", matches: isLZMA, filter: []string{"xz", "--format=lzma", "-dc"}, inPlace: "unlzma -k", suffixes: []string{".lzma"}},
		{name: "compress", magic: "\x1f\x9d", filter: []string{"gzip", "-dc"}, inPlace: "gunzip -k", suffixes: []string{".Z"}},
		{name: "base64", matches: isBase64, filter: []string{"base64", "-di"}},
		{name: "zip", magic: "PK\x03\x04"},
		{name: "7z", magic: "7z\xbc\xaf\x27\x1c"},
		{name: "rar", magic: "Rar!\x1a\x07"},
		{name: "cpio", matches: isCpio},
		{name: "age", magic: "age-encryption.org/", encrypted: true},
		{name: "age", magic: "-----BEGIN AGE ENCRYPTED FILE-----", encrypted: true},
		{name: "gpg", magic: "-----BEGIN PGP MESSAGE-----", encrypted: true},
		{name: "gpg", matches: isOpenPGP, encrypted: true},
		{name: "openssl", magic: "Salted__", encrypted: true},
		{name: "openssl", magic: "U2FsdGVkX1", encrypted: true}, // the same in base64
		{name: "ansible-vault", magic: "$ANSIBLE_VAULT;", encrypted: true},
	}
}

// formatOf returns the format of a file that begins with head, or nil for a plain file.
func formatOf(head []byte) *format {
	for _, k := range formats() {
		if k.matches != nil && k.matches(head) || k.matches == nil && hasAt(head, k.offset, k.magic) {
			return new(k) // &k would allocate for every format that is tried
		}
	}
	return nil
}

// Kind returns the name of the format that a file's first bytes indicate, or "" for a plain file.
func Kind(head []byte) string {
	if k := formatOf(head); k != nil {
		return k.name
	}
	return ""
}

func hasAt(head []byte, offset int, magic string) bool {
	return len(head) >= offset+len(magic) && string(head[offset:offset+len(magic)]) == magic
}

// isTar also accepts the V7 format, which has no magic string, by the checksum of its first header.
func isTar(head []byte) bool {
	const headerSize, sumAt, sumSize = 512, 148, 8
	if hasAt(head, 257, "ustar") || len(head) < headerSize {
		return hasAt(head, 257, "ustar")
	}
	sum := uint64(sumSize * ' ') // the field itself counts as spaces
	for _, b := range slices.Concat(head[:sumAt], head[sumAt+sumSize:headerSize]) {
		sum += uint64(b)
	}
	stored, err := strconv.ParseUint(strings.Trim(string(head[sumAt:sumAt+sumSize]), " \x00"), 8, 64)
	return err == nil && stored == sum
}

// isZstd also accepts a skippable frame, with which pzstd starts its files (RFC 8878, section 3.1).
func isZstd(head []byte) bool {
	return hasAt(head, 0, "\x28\xb5\x2f\xfd") || hasAt(head, 1, "\x2a\x4d\x18") && head[0]&0xf0 == 0x50
}

// isZlib accepts the default window size with each compression level (RFC 1950, section 2.2).
func isZlib(head []byte) bool {
	return len(head) > 2 && head[0] == 0x78 && slices.Contains([]byte{0x01, 0x5e, 0x9c, 0xda}, head[1])
}

// isLZMA accepts the default properties with the dictionary size of any level, and an unknown or plausible length
// (LZMA SDK, lzma-specification.txt).
func isLZMA(head []byte) bool {
	return hasAt(head, 0, "\x5d\x00\x00") && (hasAt(head, 10, "\xff\xff\xff") || hasAt(head, 10, "\x00\x00\x00")) && head[3]|head[4] != 0
}

// isBase64 recognizes an encoded db or compressed file, as Ansible's slurp returns them.
func isBase64(head []byte) bool {
	const firstPageOfDB = "AAAAAAAAAAAEAAAAAAAAAO3aDO0C"
	decoded, err := base64.StdEncoding.DecodeString(string(head[:min(len(head), len(firstPageOfDB))]))
	if err != nil || len(decoded) == 0 {
		return false
	}
	inner := formatOf(decoded)
	return hasAt(head, 0, firstPageOfDB) || inner != nil && !inner.encrypted && inner.name != "zlib" // whose magic is too short
}

// isCpio recognizes the three portable formats (cpio(5)).
func isCpio(head []byte) bool {
	return hasAt(head, 0, "070701") || hasAt(head, 0, "070702") || hasAt(head, 0, "070707")
}

// isOpenPGP recognizes the session key packet that starts an encrypted message (RFC 9580, sections 4.2,
// 5.1 and 5.3). It has no magic string, so several of its fields are checked.
func isOpenPGP(head []byte) bool {
	if len(head) < 16 {
		return false
	}
	body := head[2:]
	if twoLengthBytes := head[0] == 0x85 || head[0] == 0xc1 && head[1] >= 192; twoLengthBytes {
		body = head[3:]
	}
	switch head[0] {
	case 0x8c, 0xc3: // for a passphrase: the version and the cipher
		return head[1] < 128 && (body[0] == 4 || body[0] == 5) && body[1] >= 1 && body[1] <= 13 && body[2] <= 4
	case 0x84, 0x85, 0xc1: // for a public key: the version, the key's ID and its algorithm
		return body[0] == 3 && slices.Contains([]byte{1, 2, 8, 16, 18, 25, 26}, body[9])
	}
	return false
}

// TrimSuffixes returns a file name without the suffixes of compression and archive formats.
func TrimSuffixes(name string) string {
	suffixes := []string{".tar", ".tgz", ".tbz2", ".txz", ".tzst", ".zip"}
	for _, k := range formats() {
		suffixes = append(suffixes, k.suffixes...)
	}
	for slices.Contains(suffixes, path.Ext(name)) {
		name = strings.TrimSuffix(name, path.Ext(name))
	}
	return name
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
	case kind == "cpio":
		return "mkdir " + into + " && cpio -id --no-absolute-filenames -D " + into + " <" + quoted
	case archive && kind == "zstd": // tar would not pass the option
		return "mkdir " + into + " && " + strings.Join(packed.filter, " ") + " <" + quoted + " | tar -xf - -C " + into
	case archive:
		return "mkdir " + into + " && tar -xf " + quoted + " -C " + into
	case slices.Contains(packed.suffixes, path.Ext(file)):
		return packed.inPlace + " " + quoted
	}
	db := cmdline.QuoteShell(file + ".db")
	// With set -C, the shell refuses to overwrite an existing file.
	return "(set -C; " + strings.Join(packed.filter, " ") + " <" + quoted + " >" + db + ") && touch -r " + quoted + " " + db
}
