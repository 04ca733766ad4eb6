// Package zh embeds the Chinese catalogs. They have a package of their own, because a change to one
// would otherwise recompile every package that imports i18n.
package zh

import "embed"

// Files has the PO files.
//
//go:embed *.po
var Files embed.FS
