package vault

import _ "embed"

// readme is stored on every target. It explains how to restore a backup without Salvor.
//
//go:embed README.txt
var readme string
