package pool

import "iter"

// A list is a doubly linked list whose links are fields of its values. Unlike
// container/list, it allocates nothing. The zero value is empty.
type list[T any] struct {
	front, back *link[T]
	len         int
}

// A link is a value's place in one list. It is zero while the value is not
// listed.
type link[T any] struct {
	prev, next *link[T]
	value      *T
}

// first returns the first value, or nil.
func (l *list[T]) first() *T {
	if l.front == nil {
		return nil
	}
	return l.front.value
}

// push appends a value, using the given field of that value.
func (l *list[T]) push(value *T, at *link[T]) {
	at.prev, at.value = l.back, value
	if l.back == nil {
		l.front = at
	} else {
		l.back.next = at
	}
	l.back = at
	l.len++
}

func (l *list[T]) remove(at *link[T]) {
	if at.prev == nil {
		l.front = at.next
	} else {
		at.prev.next = at.next
	}
	if at.next == nil {
		l.back = at.prev
	} else {
		at.next.prev = at.prev
	}
	*at = link[T]{}
	l.len--
}

// all yields the values in order. The loop may remove the current value.
func (l *list[T]) all() iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for at := l.front; at != nil; {
			value := at.value
			at = at.next
			if !yield(value) {
				return
			}
		}
	}
}
