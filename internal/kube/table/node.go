package table

import nodev1 "k8s.io/api/node/v1"

func node() map[string]Kind {
	return map[string]Kind{
		"RuntimeClass": kind(func(o *nodev1.RuntimeClass, now clock) []any {
			return []any{o.Name, o.Handler, now.age(o.ObjectMeta)}
		}, name(), text("Handler", ""), age()),
	}
}
