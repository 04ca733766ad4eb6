package pages

import (
	"net/url"
	"regexp"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/workflow"
)

// The forms of the values. No argument can start with a dash, and no source can be a file.
var (
	vaultSource  = regexp.MustCompile(`^vault:\w[\w.-]*(@[^\pC]+)?$`)
	objectSource = regexp.MustCompile(`^live$|` + vaultSource.String())
	objectName   = regexp.MustCompile(`^\w[\w.-]*/[^\pC]+$`)
	flagValue    = regexp.MustCompile(`^\w[\w.,:+ -]*$`)
)

// commandOf returns the arguments of the command that a form asks for. The command validates their
// meaning.
func commandOf(form url.Values) ([]string, error) {
	switch operation := form.Get("operation"); operation {
	case "recover":
		return []string{operation}, nil
	case "restore":
		if source := form.Get("source"); !vaultSource.MatchString(source) {
			return nil, invalidField("source", source)
		}
		return []string{operation, form.Get("source")}, nil
	case "undelete":
		return undeleteCommand(form)
	case "undo":
		return undoCommand(form)
	default:
		return nil, invalidField("operation", operation)
	}
}

func undeleteCommand(form url.Values) ([]string, error) {
	args := []string{"undelete"}
	for _, object := range form["object"] {
		if !objectName.MatchString(object) {
			return nil, invalidField("object", object)
		}
		args = append(args, object)
	}
	if len(args) == 1 && form.Get("all-in") == "" {
		return nil, workflow.Usage(i18n.Errorf("no resources specified"))
	}
	for _, name := range []string{"namespace", "all-in", "source", "at", "revision"} {
		value, valid := form.Get(name), flagValue
		if name == "source" {
			valid = objectSource
		}
		if value == "" {
			continue
		}
		if !valid.MatchString(value) {
			return nil, invalidField(name, value)
		}
		args = append(args, "--"+name+"="+value)
	}
	return args, nil
}

func undoCommand(form url.Values) ([]string, error) {
	args := []string{"undo"}
	for _, id := range form["id"] {
		if !changes.IsID(id) {
			return nil, invalidField("id", id)
		}
		args = append(args, id)
	}
	if len(args) == 1 {
		return nil, workflow.Usage(i18n.Errorf("no changes specified"))
	}
	if conflict := form.Get("conflict"); conflict == "skip" || conflict == "replace" {
		args = append(args, "--conflict="+conflict)
	}
	if form.Get("restart") == "no" {
		args = append(args, "--restart=false")
	}
	return args, nil
}

func invalidField(name, value string) error {
	return i18n.WithHint(workflow.Usage(i18n.Errorf("the console does not accept %q as %s", value, name)), "run the command in a terminal instead")
}
