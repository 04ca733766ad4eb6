package api

// convertCRDToV1 converts a CRD in place from v1beta1, in which CRDs are stored, to v1
// (k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1/conversion.go). Settings that v1beta1
// shares between all versions are copied into each version.
func convertCRDToV1(crd map[string]any) {
	crd["apiVersion"] = "apiextensions.k8s.io/v1"
	spec, _ := crd["spec"].(map[string]any)
	if spec == nil {
		return
	}
	versions, _ := spec["versions"].([]any)
	if name, _ := spec["version"].(string); len(versions) == 0 && name != "" {
		versions = []any{map[string]any{"name": name, "served": true, "storage": true}}
	}
	for _, v := range versions {
		version, _ := v.(map[string]any)
		if version == nil {
			continue
		}
		for from, to := range map[string]string{"validation": "schema", "subresources": "subresources", "additionalPrinterColumns": "additionalPrinterColumns", "selectableFields": "selectableFields"} {
			if common, ok := spec[from]; ok {
				version[to] = common
			}
		}
		if columns, ok := version["additionalPrinterColumns"].([]any); ok {
			version["additionalPrinterColumns"] = convertColumnsToV1(columns)
		}
	}
	if len(versions) > 0 {
		spec["versions"] = versions
	}
	for _, old := range []string{"version", "validation", "subresources", "additionalPrinterColumns", "selectableFields"} {
		delete(spec, old)
	}
	if keep, _ := spec["preserveUnknownFields"].(bool); !keep {
		delete(spec, "preserveUnknownFields")
	}
	if conversion, ok := spec["conversion"].(map[string]any); ok {
		convertConversionToV1(conversion)
	}
}

// convertColumnsToV1 returns a converted copy, because several versions may share the columns.
func convertColumnsToV1(columns []any) []any {
	out := make([]any, 0, len(columns))
	for _, c := range columns {
		column := map[string]any{}
		old, _ := c.(map[string]any)
		for name, value := range old {
			if name == "JSONPath" {
				name = "jsonPath"
			}
			column[name] = value
		}
		out = append(out, column)
	}
	return out
}

// convertConversionToV1 moves the webhook settings of spec.conversion into its webhook field.
func convertConversionToV1(c map[string]any) {
	client, reviews := c["webhookClientConfig"], c["conversionReviewVersions"]
	delete(c, "webhookClientConfig")
	delete(c, "conversionReviewVersions")
	if c["strategy"] != "Webhook" {
		return
	}
	hook := map[string]any{"conversionReviewVersions": reviews}
	if client != nil {
		hook["clientConfig"] = client
	}
	c["webhook"] = hook
}
