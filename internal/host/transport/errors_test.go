package transport

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

func TestRemoteErrorNamesOnlyAMeaningfulMethod(t *testing.T) {
	for method, want := range map[string]string{"do": "m3: start m3: failed", "observe": "m3: observe: start m3: failed"} {
		err := &RemoteError{Host: "m3", Method: method, Message: i18n.Verbatim("start m3: failed")}
		if got := err.Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
