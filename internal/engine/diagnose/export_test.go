package diagnose

// ParamCount returns the number of values that a rule's occurrences have.
func ParamCount(c Code) int {
	for _, r := range rules() {
		if r.code == c {
			return len(r.params)
		}
	}
	return -1
}

// Update reports whether golden files should be rewritten.
func Update() bool { return *update }
