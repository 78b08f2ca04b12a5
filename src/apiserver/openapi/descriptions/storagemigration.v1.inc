R"~(
StorageVersionMigration  Rewrites every object of a resource in its current storage version.
  spec  The resource. Cannot be changed.
  status  The progress of the migration.
StorageVersionMigrationList  A list of StorageVersionMigrations.
  items  The StorageVersionMigrations.
StorageVersionMigrationSpec  The resource that a migration rewrites.
  resource  The group and the plural name of the resource.
StorageVersionMigrationStatus  The progress of a migration.
  conditions  Running, Succeeded or Failed.
  resourceVersion  The version at which the migration began. Objects that were written later need no rewrite.
)~"
