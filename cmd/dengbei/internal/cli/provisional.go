package cli

// MarkNumber marks a registration number that no second centre has yet, so that nobody copies it from a list as if it were final.
func MarkNumber(number string, provisional bool) string {
	if provisional {
		return number + " (暂定 provisional)"
	}
	return number
}
