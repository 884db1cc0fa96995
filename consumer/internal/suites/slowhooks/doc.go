// Package slowhooks tests groups whose assignor has slow or failing UserData and
// OnAssignment hooks, in each Go client that can run an assignor.
package slowhooks
