-- sqlite3 rpmdb.sqlite < rpmdb.sql
-- The 6 headers have only a name, of 100 to 1,380 letters. So the table has interior and overflow pages.
PRAGMA page_size = 512;
CREATE TABLE Other (a);
CREATE TABLE Packages (hnum INTEGER PRIMARY KEY AUTOINCREMENT, blob BLOB NOT NULL);
INSERT INTO Packages (blob)
SELECT CAST(x'00000001' || char(0, 0, value, 101) || x'000003e8000000060000000000000001'
  || printf('%.*c', 256 * value + 100, 'a') || x'00' AS BLOB)
FROM generate_series(0, 5);
