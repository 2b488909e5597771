package assignment

// ForgetMember makes the facts what they are if the centre has joined between the reading of the members and that of the agreements.
func (f *Facts) ForgetMember(code string) { delete(f.newest, code) }
