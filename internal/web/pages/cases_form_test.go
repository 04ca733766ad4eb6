package pages

import (
	"net/url"
	"strings"
	"testing"
)

func TestFormValuesAreNeverFlagsOrFiles(t *testing.T) {
	for query, want := range map[string]string{
		"recover&yes=true&source=/etc/passwd":                    "recover",
		"restore&source=vault:newest@2026-01-02T15:04:05Z":       "restore vault:newest@2026-01-02T15:04:05Z",
		"undelete&object=cm/a&object=role/<b>&namespace=shop&at": "undelete cm/a role/<b> --namespace=shop",
		"undelete&all-in=shop&source=live&revision=7":            "undelete --all-in=shop --source=live --revision=7",
		"undo&id=0123abcd&id=g0123abcd&conflict=skip&restart=no": "undo 0123abcd g0123abcd --conflict=skip --restart=false",

		"undo":                                    "",
		"undo&id=--yes":                           "",
		"cleanup":                                 "",
		"restore":                                 "",
		"restore&source=--yes":                    "",
		"restore&source=vault:":                   "",
		"restore&source=vault:../x":               "",
		"restore&source=snapshot:cp-1:/x":         "",
		"undelete":                                "",
		"undelete&object=--kubeconfig=/x":         "",
		"undelete&object=cm/a%00":                 "",
		"undelete&object=cm/a&namespace=--yes":    "",
		"undelete&object=cm/a&source=live.db":     "",
		"undelete&object=cm/a&source=velero:file": "",
	} {
		form, err := url.ParseQuery("operation=" + query)
		if err != nil {
			t.Fatal(err)
		}
		args, err := commandOf(form)
		if got := strings.Join(args, " "); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q and error %v, want %q", query, got, err, want)
		}
	}
}
