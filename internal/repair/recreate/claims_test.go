package recreate

import (
	"net/http"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestInterpretRebind(t *testing.T) {
	for response, want := range map[*client.StatusError]worklist.Change{
		{Code: http.StatusConflict, Message: "already exists"}:         worklist.Rebound,
		{Code: http.StatusForbidden, Message: "exceeded quota: disks"}: worklist.Rebound,
		{Code: http.StatusForbidden, Message: "denied the request"}:    "",
	} {
		if got, err := interpretRebind(Tried{Change: worklist.Rebound}, response); err != nil || got.Change != want {
			t.Errorf("%v: got %q and %v, want %q", response, got.Change, err, want)
		}
	}
}
