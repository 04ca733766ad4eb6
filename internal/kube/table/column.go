package table

import (
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
)

type column = metav1.TableColumnDefinition

func name() column {
	return column{Name: "Name", Type: "string", Format: "name", Description: doc(metav1.ObjectMeta{}, "name")}
}

func age() column { return text("Age", doc(metav1.ObjectMeta{}, "creationTimestamp")) }

func text(name, description string) column {
	return column{Name: name, Type: "string", Description: description}
}

func number(name, description string) column {
	return column{Name: name, Type: "integer", Description: description}
}

func flag(name, description string) column {
	return column{Name: name, Type: "boolean", Description: description}
}

// wide marks a column that kubectl shows only with "-o wide".
func wide(c column) column {
	c.Priority = 1
	return c
}

// doc returns the API documentation of a field. Columns whose text in Kubernetes 1.36 differs from
// the linked types spell it out instead.
func doc(of interface{ SwaggerDoc() map[string]string }, field string) string {
	return of.SwaggerDoc()[field]
}

// clock holds the time against which ages are computed.
type clock struct{ now time.Time }

// since returns the time since t in human-readable form.
func (m clock) since(t time.Time) string {
	if t.IsZero() {
		return "<unknown>"
	}
	return duration.HumanDuration(m.now.Sub(t))
}

func (m clock) age(o metav1.ObjectMeta) string { return m.since(o.CreationTimestamp.Time) }

func deref[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}

// joinFirst joins the first few elements of all, and appends the number of remaining ones.
func joinFirst(few int, all []string, separator string) string {
	if len(all) <= few {
		return strings.Join(all, separator)
	}
	return fmt.Sprintf("%s + %d more...", strings.Join(all[:few], separator), len(all)-few)
}
