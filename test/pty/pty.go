// Package pty opens pseudo-terminals for tests of prompts and colors. It works only on Linux.
package pty
