package transporttest

import (
	"context"
	"encoding/json"

	"github.com/salvor-project/salvor/internal/host/transport"
)

// OneMethod returns an in-process host with the version "test" that answers one method.
func OneMethod(method string, answer func(context.Context) (any, error)) transport.Transport {
	return transport.Local{Run: transport.Command{Version: "test", Methods: func(string) transport.Methods {
		return transport.Methods{method: func(ctx context.Context, _ json.RawMessage, _ func(transport.Progress)) (any, error) {
			return answer(ctx)
		}}
	}}.Run}
}
