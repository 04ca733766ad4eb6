package table

import (
	migrationv1beta1 "k8s.io/api/storagemigration/v1beta1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func storagemigration() map[string]Kind {
	named := name()
	named.Format = ""
	return map[string]Kind{
		"StorageVersionMigration": kind(func(o *migrationv1beta1.StorageVersionMigration, _ clock) []any {
			status := "Unknown"
			for _, c := range o.Status.Conditions {
				if c.Status != metav1.ConditionTrue {
					continue
				}
				switch migrationv1beta1.MigrationConditionType(c.Type) {
				case migrationv1beta1.MigrationRunning, migrationv1beta1.MigrationFailed, migrationv1beta1.MigrationSucceeded:
					status = c.Type
				}
			}
			return []any{o.Name, o.Spec.Resource.String(), status}
		}, named, text("Resource", "GroupResource to migrate"), text("Status", "Status of the migration")),
	}
}
