package meta

// Changed returns a channel that is closed at the next change: a batch of commands, an installed snapshot or the end
// of the database. The caller must call Changed before it reads the data that it waits for. Otherwise a change in
// between could be missed. It costs nothing while no caller waits.
func (db *DB) Changed() <-chan struct{} { return db.waiting.Next() }

// changed wakes all waiting callers. The change must be readable already.
func (db *DB) changed() { db.waiting.Notify() }
