using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Xunit;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>A model whose second migration changes data and rebuilds a table that another refers to.</summary>
internal sealed class Library(DbContextOptionsBuilder options) : DbContext(options.Options)
{
    public const string First = "20240101000000_Tables";
    public const string Second = "20240102000000_Rebuild";

    public DbSet<Author> Authors => Set<Author>();

    public DbSet<Book> Books => Set<Book>();

    /// <param name="inRebuild">Runs once, when the old table is dropped and the new one does not have its name yet.</param>
    public static Library At(string connectionString, Action? inRebuild = null) =>
        new(new DbContextOptionsBuilder().UseClusterSqlite(connectionString).LogTo(
            message => (message.Contains("DROP TABLE") ? Interlocked.Exchange(ref inRebuild, null) : null)?.Invoke(),
            [RelationalEventId.CommandExecuted]));

    public void AssertMigratedOnce()
    {
        Assert.Equal([First, Second], Database.GetAppliedMigrations());
        Assert.Equal("Ada!", Assert.Single(Authors.Select(author => author.Name)));
        Assert.Equal(1, Books.Count());
        Assert.Equal(
            ["Authors", "Books", "__EFMigrationsHistory"],
            Database.SqlQueryRaw<string>("SELECT name FROM sqlite_schema WHERE name NOT LIKE 'sqlite%' ORDER BY 1"));
        Assert.Equal([1], Database.SqlQueryRaw<int>("PRAGMA foreign_keys"));
    }

    [DbContext(typeof(Library)), Migration(First)]
    internal sealed class Tables : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("""
            CREATE TABLE Authors(Id INTEGER PRIMARY KEY, Name TEXT);
            CREATE TABLE Books(Id INTEGER PRIMARY KEY, AuthorId INTEGER REFERENCES Authors ON DELETE CASCADE, Price TEXT);
            INSERT INTO Authors VALUES(1, 'Ada');
            INSERT INTO Books VALUES(1, 1, '9.5');
            """);
    }

    [DbContext(typeof(Library)), Migration(Second)]
    internal sealed class Rebuild : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder)
        {
            migrationBuilder.Sql("DELETE FROM Authors WHERE Name IS NULL; UPDATE Authors SET Name = Name || '!'");
            migrationBuilder.AlterColumn<string>("Name", "Authors", "TEXT", nullable: false, oldNullable: true);
            migrationBuilder.Sql("VACUUM", suppressTransaction: true);
        }

        protected override void Down(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("UPDATE Authors SET Name = 'Ada'");

        protected override void BuildTargetModel(ModelBuilder modelBuilder) => modelBuilder.Entity("Authors", author =>
        {
            author.Property<int>("Id").HasColumnType("INTEGER");
            author.Property<string>("Name").IsRequired().HasColumnType("TEXT");
            author.ToTable("Authors").HasKey("Id");
        });
    }
}

internal sealed class Author
{
    public int Id { get; set; }

    public string Name { get; set; } = "";

    public List<Book> Books { get; init; } = [];
}

internal sealed class Book
{
    public int Id { get; set; }

    public int AuthorId { get; set; }

    public decimal? Price { get; set; }
}
