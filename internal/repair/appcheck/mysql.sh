# Runs in the pod. The environment variables are those of the common MySQL and MariaDB images.
set -e
password="${MARIADB_ROOT_PASSWORD:-$MYSQL_ROOT_PASSWORD}" file="${MARIADB_ROOT_PASSWORD_FILE:-$MYSQL_ROOT_PASSWORD_FILE}"
if [ -z "$password$file" ]; then # Bitnami's secondaries have only the primary's password
  password="${MARIADB_MASTER_ROOT_PASSWORD:-$MYSQL_MASTER_ROOT_PASSWORD}"
  file="${MARIADB_MASTER_ROOT_PASSWORD_FILE:-$MYSQL_MASTER_ROOT_PASSWORD_FILE}"
fi
[ -z "$file" ] || password=$(cat "$file")
export MYSQL_PWD="${MYSQL_PWD:-$password}"
client=$(command -v mariadb || echo mysql)
sql() { "$client" -uroot --batch --raw --skip-column-names "$@"; }

# Some images lack mysqlcheck, so run CHECK TABLE directly there. Both exit with 0 on a
# corrupt table, so the output is searched for errors.
if check=$(command -v mariadb-check || command -v mysqlcheck); then
  said=$("$check" -uroot --all-databases --check --silent)
else
  # shellcheck disable=SC2016 # the backticks quote SQL identifiers
  all=$(sql -e 'select concat("check table `", replace(table_schema, "`", "``"), "`.`", replace(table_name, "`", "``"), "`;")
    from information_schema.tables where table_type = "BASE TABLE" and table_schema <> "performance_schema"')
  said=$(printf '%s\n' "$all" | sql)
fi
if printf '%s\n' "$said" | grep -i -B3 -E '(^|[[:space:]])error[[:space:]]'; then
  exit 1
fi
replica=$(sql -e 'select @@read_only')
case "$replica" in
0 | OFF)
  sql -e 'set sql_log_bin = 0; create temporary table mysql.salvor_check (one int primary key) engine = InnoDB;
    begin; insert into mysql.salvor_check values (1); rollback'
  echo 'takes writes, all tables pass their check.' ;;
*) echo 'read only, all tables pass their check.' ;;
esac
