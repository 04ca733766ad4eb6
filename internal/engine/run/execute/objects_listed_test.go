package execute

import (
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func (r realAPI) testListedObjects() {
	a := action.MakeListedObjects{ListedWork: worklist.ListedWork{From: r.TempDir(), Aside: r.TempDir(), Manager: "salvor-case"}}
	var pack, lastPage string
	for _, name := range []string{"second", "first"} { // a page each
		content := `{"metadata":{"name":"` + name + `"},"data":{"a":"back"}}`
		item := worklist.Item{Ref: worklist.Ref{Version: "v1", Resource: "configmaps", Kind: "ConfigMap", Namespace: r.name, Name: name},
			Change: worklist.Created, SHA256: worklist.Digest([]byte(content))}
		list, err := worklist.NewList([]worklist.Item{item}, func(page []byte) error { lastPage = string(page); return nil })
		r.must(err)
		pack, a.List.Pages = pack+content+"\n"+lastPage+"\n", append(list.Pages, a.List.Pages...)
	}
	nodetest.Write(r.T, filepath.Join(a.From, "pack"), lastPage)
	r.refuses(a, "missing or damaged") // and leaves a partial copy, as an interruption does
	r.gone(configMap(r.name, "first"))

	nodetest.Write(r.T, filepath.Join(a.From, "pack"), pack)
	back := action.Undo(a)[0]
	r.is(back, action.Yes)
	r.once(a)
	r.same("value", r.get(configMap(r.name, "second"), "data", "a"), "back")
	r.once(back)
	r.gone(configMap(r.name, "first"))
	r.gone(configMap(r.name, "second"))

	r.must(os.WriteFile(filepath.Join(a.Aside, "list", a.List.Pages[1]), []byte("[]"), 0o600))
	r.refuses(back, "missing or damaged")
	for _, step := range []action.Action{a, back} {
		state, _, _ := Done(r.Context(), r.env, step)
		r.same("state with a damaged list", state, action.Unsure)
	}
}
