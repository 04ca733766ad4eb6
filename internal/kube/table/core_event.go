package table

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func events() Kind { return eventsOf(convertTo[corev1.Event]) }

// eventsV1 returns the table for events.k8s.io. Those Events are stored in the core group, so it
// accepts either form.
func eventsV1() Kind {
	return eventsOf(func(obj runtime.Object) (*corev1.Event, error) {
		if o, ok := obj.(*corev1.Event); ok {
			return o, nil
		}
		e, err := convertTo[eventsv1.Event](obj)
		if err != nil {
			return nil, err
		}
		return toCoreEvent(e), nil
	})
}

func eventsOf(read func(runtime.Object) (*corev1.Event, error)) Kind {
	e := corev1.Event{}
	return kindOf(read, eventCells,
		text("Last Seen", doc(e, "lastTimestamp")), text("Type", doc(e, "type")), text("Reason", doc(e, "reason")),
		text("Object", doc(e, "involvedObject")), wide(text("Subobject", doc(e.InvolvedObject, "fieldPath"))),
		wide(text("Source", doc(e, "source"))), text("Message", doc(e, "message")), wide(text("First Seen", doc(e, "firstTimestamp"))),
		wide(text("Count", doc(e, "count"))), wide(name()))
}

func toCoreEvent(e *eventsv1.Event) *corev1.Event {
	o := &corev1.Event{
		ObjectMeta: e.ObjectMeta, InvolvedObject: e.Regarding, Reason: e.Reason, Message: e.Note, Type: e.Type,
		Source: e.DeprecatedSource, FirstTimestamp: e.DeprecatedFirstTimestamp, LastTimestamp: e.DeprecatedLastTimestamp, Count: e.DeprecatedCount,
		EventTime: e.EventTime, ReportingController: e.ReportingController, ReportingInstance: e.ReportingInstance,
	}
	if e.Series != nil {
		o.Series = &corev1.EventSeries{Count: e.Series.Count, LastObservedTime: e.Series.LastObservedTime}
	}
	return o
}

func eventCells(o *corev1.Event, now clock) []any {
	start, last, count := o.FirstTimestamp.Time, o.LastTimestamp.Time, cmp.Or(o.Count, 1)
	if start.IsZero() { // newer Events have an eventTime and optionally a series
		start = o.EventTime.Time
	}
	if last.IsZero() {
		last = start
	}
	if o.Series != nil {
		last, count = o.Series.LastObservedTime.Time, o.Series.Count
	}
	object := strings.ToLower(o.InvolvedObject.Kind)
	if o.InvolvedObject.Name != "" {
		object += "/" + o.InvolvedObject.Name
	}
	source := cmp.Or(o.Source.Component, o.ReportingController)
	if instance := cmp.Or(o.Source.Host, o.ReportingInstance); instance != "" {
		source += ", " + instance
	}
	return []any{
		now.since(last), o.Type, o.Reason, object, o.InvolvedObject.FieldPath, source, strings.TrimSpace(o.Message),
		now.since(start), int64(count), o.Name,
	}
}
