package rules

// ParamCount returns the number of values that a rule's occurrences have.
func ParamCount(c Code) int {
	for _, r := range table() {
		if r.code == c {
			return len(r.params)
		}
	}
	return -1
}
