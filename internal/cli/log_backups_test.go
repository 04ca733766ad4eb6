package cli

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
)

func TestIntegrationEndIncludesASalvagedBackup(t *testing.T) {
	s := newShipping(newKeeping(t))
	s.run(0)
	s.quiet()
	s.kill(0)
	s.putSome("never shipped")
	check(t, s.cluster.KillAll())
	s.restores("newest@end", s.source(s.backUp(codeOK)).Revision)
}

// Salvor prints the time of a backup without its milliseconds.
func TestIntegrationThePrintedTimeOfTheFirstBackupIsAccepted(t *testing.T) {
	s := backedUp(t)
	var made struct{ Manifest catalog.Manifest }
	s.document(codeOK, &made, "backup")
	s.restores("newest@"+made.Manifest.Created.UTC().Format(time.RFC3339), made.Manifest.Revision)
}
