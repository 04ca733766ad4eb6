package diagnose

// Gives counts the values that a class's finder gives with each sighting.
func Gives(c Code) int {
	for _, r := range rules() {
		if r.code == c {
			return len(r.params)
		}
	}
	return -1
}

// Update tells whether golden files are to be written anew.
func Update() bool { return *update }
