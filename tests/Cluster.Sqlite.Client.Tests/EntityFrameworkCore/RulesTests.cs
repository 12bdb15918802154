using Cluster.TestSupport;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using static Cluster.Sqlite.Client.Tests.EntityFrameworkCore.Ledger;
using static Microsoft.EntityFrameworkCore.DatabaseServer;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

/// <summary>The twins compare PostgreSQL's rules with PostgreSQL itself.</summary>
[Collection(nameof(TestNode))]
public sealed class RulesTests(TestNode node) : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly string _database = node.NewDatabase();

    private string File => $"Folder={_folder.Path};Database=ledger";

    [Theory]
    [InlineData(PostgreSql, false)]
    [InlineData(SqlServer, true)]
    public void Dates_durations_and_decimals_compare_by_value_also_in_raw_SQL(DatabaseServer server, bool isFile)
    {
        var (day, late) = (TimeSpan.FromDays(1), new DateTimeOffset(Noon.AddTicks(10)));
        using var db = new Ledger(isFile ? File : _database, server).With(
            new() { Amount = 100, Due = late, Term = 10 * day, Parts = [10, 9], Receipt = new() { Fee = 10, Took = 10 * day, At = late } },
            new() { Amount = 9.495m, Term = 2 * day, Parts = [9], Receipt = new() { Fee = 9, Took = 2 * day, At = Noon } });
        Assert.Equal(["9.50", "100.00"], db.Payments.OrderBy(p => p.Amount).Select(p => p.Amount).AsEnumerable().Select(a => $"{a}"));
        IQueryable<Payment>[] queries =
        [
            db.Payments.Where(p => p.Due > Noon), db.Payments.Where(p => p.Term > 3 * day), db.Payments.Where(p => p.Amount * 2 == 200),
            db.Payments.Where(p => p.Due + p.Term - TimeSpan.FromHours(-1) > Noon.AddDays(3)),
            db.Payments.Where(p => p.Term.TotalDays > 2.5),
            db.Payments.Where(p => p.Parts.Any(part => part > 9.5m)), db.Payments.Where(p => p.Receipt!.Fee > 9.5m),
            db.Payments.Where(p => p.Receipt!.Took > 3 * day && p.Receipt.At > Noon),
            db.Payments.FromSql($"SELECT * FROM Payments WHERE Amount > 50"),
            db.Payments.FromSql($"SELECT * FROM Payments WHERE Amount = {100m} AND Term > {3 * day} AND Due = {late}"),
        ];
        Assert.All(queries, query => Assert.Equal([1], query.Select(p => p.Id)));
        Assert.Equal((late, 10 * day, 109.5m), (db.Payments.Max(p => p.Due), db.Payments.Max(p => p.Term), db.Payments.Sum(p => p.Amount)));
        Assert.Equal(2, db.Payments.Count(p => p.At.AddMonths(1) == Noon.AddDays(29) && p.Due < DateTimeOffset.UtcNow));

        var raw = db.Database.SqlQuery<Summary>($"SELECT max(Term) AS Term, max(At) AS At FROM Payments").Single();
        Assert.Equal((10 * day, server == PostgreSql ? DateTimeKind.Utc : DateTimeKind.Unspecified), (raw.Term, raw.At.Kind));
    }

    [Fact]
    public void SQL_Server_ignores_case_and_trailing_spaces_and_keeps_offsets()
    {
        var east = new DateTimeOffset(Noon).ToOffset(TimeSpan.FromHours(9));
        using var db = new Ledger(_database, SqlServer, static model => model.Entity<Payment>().HasIndex(p => p.Payer).IsUnique());
        db.With(new() { Payer = "Émile", Due = east }, new() { Payer = "emile", Due = Noon.AddHours(1) }, new() { Due = Noon.AddDays(1) });
        IQueryable<Payment>[] queries =
        [
            db.Payments.Where(p => p.Payer == "éMILE "), db.Payments.Where(p => (p.Payer + "x").Substring(0, 6) == "émileX"),
            db.Payments.Where(p => p.Payer!.StartsWith("éM")), db.Payments.Where(p => p.Payer!.Contains("ÉMI")),
            db.Payments.Where(p => EF.Functions.Like(p.Payer, "[èé]M_%")), db.Payments.Where(p => p.Due == Noon && p.Due.Hour == 21),
        ];
        Assert.All(queries, query => Assert.Equal([1], query.Select(p => p.Id)));
        Assert.Equal([3, 2, 1], db.Payments.OrderBy(p => p.Payer).Select(p => p.Id));
        Assert.Equal(east.Offset, db.Payments.Min(p => p.Due).Offset);
        Assert.Throws<DbUpdateException>(() => db.With(new Payment { Payer = "EMILE" }));
    }

    [Theory]
    [InlineData("Payer = '123456789'")]
    [InlineData("Payer = 'a' || char(0) || '23456789'")]
    [InlineData("Amount = 10000")]
    [InlineData("Amount = 0.001")]
    [InlineData("Amount = '1,5'")]
    [InlineData("At = '2024-01-31T12:00:00Z'")]
    [InlineData("At = '2024-01-31 12:00:00.50'")]
    [InlineData("Term = '01:00:00'")]
    [InlineData("Count = 2147483647 + 1")]
    [InlineData("Count = 1.5")]
    public void Plain_SQL_cannot_store_what_the_type_excludes(string assignment)
    {
        using var db = new Ledger(File, PostgreSql).With(new Payment { Payer = "12345678", Amount = -9999.99m });
        using var plain = new SqliteConnection($"Data Source={_folder.Path}/ledger.db;Pooling=false");
        plain.Open();
        using var update = new SqliteCommand($"UPDATE Payments SET {assignment}", plain);
        Assert.Contains($"{assignment.Split(' ')[0]} is ", Assert.Throws<SqliteException>(() => update.ExecuteNonQuery()).Message);
    }

    [Theory]
    [InlineData(null, PostgreSql)]
    [InlineData(PostgreSql, null)]
    [InlineData(PostgreSql, SqlServer)]
    public async Task A_model_with_other_rules_than_its_tables_is_refused(DatabaseServer? stored, DatabaseServer? used)
    {
        foreach (string place in (string[])[_database, File])
        {
            using var creator = new Ledger(place, stored).With(new Payment());
            using var other = new Ledger(place, used);
            Assert.Contains("UseRulesOf", Assert.Throws<InvalidOperationException>(() => other.Payments.Count()).Message);
            await Assert.ThrowsAsync<InvalidOperationException>(() => other.Payments.ExecuteDeleteAsync());
            Assert.Throws<InvalidOperationException>(() => other.MigrateFrom(creator));
            other.Add(new Payment());
            await Assert.ThrowsAsync<DbUpdateException>(() => other.SaveChangesAsync());
            Assert.Equal(1, creator.Payments.Count());
        }
    }

    [Theory]
    [InlineData(";Local Reads=false")]
    [InlineData("")]
    public async Task A_database_that_another_process_replaces_is_compared_again(string setting)
    {
        using var db = new Ledger(_database + setting, null).With(new Payment());
        Assert.Single(db.Payments.Select(p => p.Term));
        using var other = new Ledger(_database + ";Pooling=false", PostgreSql);
        other.Database.EnsureDeleted();
        other.With(new Payment { Term = TimeSpan.FromTicks(3) });
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => db.Payments.Select(p => p.Term).ToListAsync());
        Assert.Contains("UseRulesOf", error.Message);
    }

    [Theory]
    [InlineData(false, null, PostgreSql)]
    [InlineData(false, PostgreSql, null)]
    [InlineData(false, PostgreSql, SqlServer)]
    [InlineData(true, null, PostgreSql)]
    [InlineData(true, PostgreSql, null)]
    [InlineData(true, SqlServer, PostgreSql)]
    public void The_first_write_after_another_process_has_changed_the_rules_is_refused(
        bool isFile, DatabaseServer? used, DatabaseServer? stored)
    {
        Action<Ledger>[] writes =
        [
            db => db.Add(new Payment { Term = TimeSpan.FromDays(2) }).Context.SaveChanges(),
            db => db.Payments.ExecuteUpdate(set => set.SetProperty(p => p.Term, TimeSpan.FromDays(2))),
            db => db.Database.ExecuteSql($"INSERT INTO Terms VALUES ({TimeSpan.FromDays(2)})"),
        ];
        foreach (var (index, write) in writes.Index())
        {
            string place = isFile ? $"{File}{index}" : node.NewDatabase();
            using var db = new Ledger(place, used).With(new Payment());
            Assert.Single(db.Payments);

            // Another connection string shares nothing with the first, as in another process.
            using (var dropping = new Ledger(place + ";Pooling=false", used)) dropping.Database.ExecuteSqlRaw("DROP TABLE Payments");
            using var other = new Ledger(place + ";Pooling=false", stored).With(new Payment { Term = TimeSpan.FromHours(1) });
            other.Database.ExecuteSqlRaw("""
                CREATE VIEW Terms AS SELECT Term FROM Payments;
                CREATE TRIGGER Added INSTEAD OF INSERT ON Terms BEGIN UPDATE Payments SET Term = new.Term; END
                """);
            Assert.Contains("would be misread", Assert.ThrowsAny<Exception>(() => write(db)).GetBaseException().Message);
            Assert.Contains("would be misread", Assert.ThrowsAny<Exception>(() => db.Payments.Select(p => p.Term).ToList()).Message);
            Assert.Equal([TimeSpan.FromHours(1)], other.Payments.Select(p => p.Term));
        }
    }

    [Theory]
    [InlineData(PostgreSql, "char(5)", null)]
    [InlineData(PostgreSql, "character(5)", "C")]
    [InlineData(SqlServer, "varchar(5)", "Latin1_General_CS_AS")]
    [InlineData(SqlServer, "nchar(5)", "Latin1_General_BIN2")]
    public void Text_that_minds_its_case_ignores_trailing_spaces_where_the_server_does(DatabaseServer server, string type, string? order)
    {
        using var db = new Ledger(_database, server, model =>
        {
            model.Entity<Payment>().Property(p => p.Payer).HasColumnType(type).UseCollation(order);
            model.Entity<Payment>().HasIndex(p => p.Payer).IsUnique();
        }).With(new() { Payer = "AB   " }, new() { Payer = "ab" });
        Assert.Equal([1], db.Payments.Where(p => p.Payer == "AB").Select(p => p.Id));
        Assert.Equal([1], db.Payments.Where(p => p.Payer!.CompareTo("AB") <= 0 && p.Payer.CompareTo("AB") >= 0).Select(p => p.Id));
        Assert.Throws<DbUpdateException>(() => db.With(new Payment { Payer = "AB" }));
    }

    [Theory]
    [InlineData(PostgreSql)]
    [InlineData(SqlServer)]
    public void A_bulk_update_rounds_times_as_a_save_does(DatabaseServer server)
    {
        using var db = new Ledger(_database, server, static model => model.Entity<Payment>(payment =>
        {
            payment.Property(p => p.At).HasPrecision(0);
            payment.Property(p => p.Due).HasPrecision(2);
            payment.Property<DateTime?>("Day").HasColumnType("date");
        })).With(new Payment());
        var (later, step) = (Noon.AddMilliseconds(600), TimeSpan.FromMilliseconds(125));
        db.Payments.ExecuteUpdate(set => set.SetProperty(p => p.At, later).SetProperty(p => p.Due, p => p.Due + step)
            .SetProperty(p => EF.Property<DateTime?>(p, "Day"), later));
        var row = db.Entry(db.Payments.Single());
        Assert.Equal((Noon.AddSeconds(1), Noon.AddMilliseconds(130)), (row.Entity.At, row.Entity.Due.UtcDateTime));
        Assert.Equal(Noon.Date, row.Property<DateTime?>("Day").CurrentValue);
    }

    [Theory]
    [InlineData("GETDATE()")]
    [InlineData("(sysdatetime())")]
    [InlineData("CURRENT_TIMESTAMP")]
    [InlineData("SYSDATETIMEOFFSET()")]
    public void A_default_of_the_local_time_is_refused(string sql)
    {
        using var db = new Ledger(File, SqlServer, model => model.Entity<Payment>().Property(p => p.At).HasDefaultValueSql(sql));
        Assert.Contains("GETUTCDATE()", Assert.Throws<NotSupportedException>(() => db.Database.EnsureCreated()).Message);
    }

    [Fact]
    public void Migrations_change_the_checks_and_keep_the_rules()
    {
        using var first = new Ledger(_database, SqlServer).With(new Payment { Payer = "Ada", Amount = 9 });
        using var next = new Ledger(_database, SqlServer, static model => model.Entity<Payment>(payment =>
        {
            payment.Property(p => p.Payer).HasMaxLength(10);
            payment.Property<DateTimeOffset>("Sent");
            payment.Property<decimal>("Tax");
        }));
        next.MigrateFrom(first);
        next.With(new Payment { Payer = "1234567890", Amount = 10 });
        Assert.Equal(default, next.Payments.Where(p => p.Payer == "ADA").Select(p => EF.Property<DateTimeOffset>(p, "Sent")).Single());
        Assert.Equal(10, next.Database.SqlQuery<decimal>($"SELECT max(Amount) AS Value FROM Payments").Single());
        Assert.Throws<DbUpdateException>(() => next.With(new Payment { Payer = "12345678901" }));
    }

    [Fact]
    public void Seeds_and_the_usual_defaults_work()
    {
        using var db = new Ledger(_database, PostgreSql, static model => model.Entity<Payment>(payment =>
        {
            payment.Ignore(p => p.Receipt).HasData(new Payment { Id = 1, Amount = 1.005m });
            payment.Property<DateTime>("Created").HasDefaultValueSql("now()");
            payment.Property<Guid>("Token").HasColumnType("uuid").HasDefaultValueSql("gen_random_uuid()");
        })).With();
        var seed = db.Entry(db.Payments.Single(p => EF.Property<DateTime>(p, "Created") > Noon));
        Assert.Equal((1.01m, 4), (seed.Entity.Amount, seed.Property<Guid>("Token").CurrentValue.Version));
    }

    [Fact]
    public void The_SQL_that_the_refusal_of_a_computed_decimal_names_is_exact()
    {
        using var inexact = Computing("\"Amount\" * \"Count\"");
        Assert.Contains("decimal_mul(a, b)", Assert.Throws<NotSupportedException>(() => inexact.Database.EnsureCreated()).Message);
        using var refused = Computing("decimal_mul(Amount, Count)");
        string advice = Assert.Throws<NotSupportedException>(() => refused.Database.EnsureCreated()).Message;
        using var db = Computing(advice.Split("place: ")[1].Split(Environment.NewLine)[0]).With(new Payment { Amount = 0.1m, Count = 3 });
        Assert.Equal("0.30", FormattableString.Invariant($"{db.Payments.Select(p => EF.Property<decimal>(p, "Sum")).Single()}"));

        Ledger Computing(string sql) => new(_database, PostgreSql, model => model.Entity<Payment>(payment =>
        {
            payment.Property<decimal>("Sum").HasPrecision(8, 2).HasComputedColumnSql(sql, stored: true);
            payment.ToTable(table => table.HasCheckConstraint("c", "Amount >= -1 AND Count * 2 < 9 AND Payer LIKE '%@%'"));
        }));
    }

    [Fact]
    public void PostgreSQL_keeps_an_offset_in_a_document_and_compares_it_as_UTC()
    {
        var east = new DateTimeOffset(Noon).ToOffset(TimeSpan.FromHours(9));
        using var db = new Ledger(_database, PostgreSql).With(new Payment { Receipt = new() { At = east, Copies = [east] } });
        var receipt = db.Payments.Single().Receipt!;
        Assert.All([receipt.At, receipt.Copies[0]], time => Assert.Equal((east, east.Offset), (time, time.Offset)));
        IQueryable<Payment>[] queries =
        [
            db.Payments.Where(p => p.Receipt!.At == p.Due), db.Payments.Where(p => p.Receipt!.At.Hour == 12),
            db.Payments.Where(p => p.Receipt!.Copies.Contains(p.Due)), db.Payments.Where(p => p.Receipt!.Copies.Any(at => at <= Noon)),
            db.Payments.Where(p => p.Receipt!.Copies[0] == p.Due), db.Payments.Where(p => p.Receipt!.Copies.Max() == p.Due),
        ];
        Assert.All(queries, query => Assert.True(query.Count() == 1, query.ToQueryString()));
        Assert.Equal(east, db.Payments.Select(p => p.Receipt!.At).Single());
    }

    [Fact]
    public void A_migration_to_fewer_decimal_places_rounds()
    {
        using var first = new Ledger(_database, PostgreSql).With(new Payment { Amount = 1.25m });
        using var next = new Ledger(
            _database, PostgreSql, static model => model.Entity<Payment>().Property(p => p.Amount).HasColumnType("numeric(6,1)"));
        next.MigrateFrom(first);
        Assert.Equal(1.3m, next.Payments.Single().Amount);
    }

    [Fact]
    public void Lists_GUIDs_ticks_and_pages_follow_PostgreSQL()
    {
        var (fine, token) = (Noon.AddTicks(17), new Guid("abcdef00-0000-0000-0000-000000000001"));
        using var db = new Ledger(_database, PostgreSql, static model => model.Entity<Payment>(payment =>
        {
            payment.Property<List<string>?>("Tags").HasDefaultValueSql("'{}'");
            payment.Property<Guid?>("Token");
        })).With(new Payment { At = fine, Due = fine, Term = new(17) });
        var row = db.Entry(db.Payments.Single(p => p.At == Noon.AddTicks(12)));
        Assert.Equal((Noon.AddTicks(10), Noon.AddTicks(10), 10L), (row.Entity.At, row.Entity.Due.UtcDateTime, row.Entity.Term.Ticks));
        Assert.Empty(row.Property<List<string>>("Tags").CurrentValue);

        db.Database.ExecuteSqlRaw("UPDATE Payments SET Token = 'abcdef00-0000-0000-0000-000000000001'");
        Assert.Single(db.Payments.Where(p => EF.Property<Guid?>(p, "Token") == token));
        Assert.Equal(1, db.Payments.ExecuteUpdate(set => set.SetProperty(p => EF.Property<Guid?>(p, "Token"), token)));
        Assert.Single(db.Payments.FromSqlRaw("SELECT * FROM Payments WHERE Token = 'abcdef00-0000-0000-0000-000000000001'"));

        var ordered = db.Payments.OrderBy(p => p.Id);
        Assert.Single(ordered.Skip(0).Take(1));
        Assert.Contains("negative", Assert.ThrowsAny<SqliteException>(() => ordered.Take(-1).ToList()).Message);
        Assert.Contains("negative", Assert.ThrowsAny<SqliteException>(() => ordered.Skip(-1).ToList()).Message);
        int[] ids = [.. Enumerable.Range(1, 40_000)];
        Assert.Equal(1, db.Payments.Count(p => EF.Parameter(ids).Contains(p.Id)));
        var error = Assert.Throws<DbUpdateException>(() => db.With(new Payment { Payer = "123456789" }));
        Assert.Contains("too long", error.InnerException!.Message);
    }

    [Fact]
    public void What_would_hold_only_in_part_is_refused()
    {
        Action<ModelBuilder>[] changes =
        [
            static model => model.Entity<Payment>().HasAnnotation("SqlServer:IsTemporal", true),
            static model => model.Entity<Payment>().HasIndex(p => p.Payer).IsUnique().HasAnnotation("Npgsql:NullsDistinct", false),
            static model => model.Entity<Payment>().Property(p => p.Payer).UseCollation("my_own"),
            static model => model.Entity<Payment>().Property(p => p.Count).ValueGeneratedOnAdd(),
            static model => model.Entity<Payment>().Property(p => p.Count).HasAnnotation("Npgsql:ValueGenerationStrategy", "SerialColumn"),
            static model => model.Entity<Payment>().Property(p => p.Id).HasAnnotation("Npgsql:IdentitySequenceOptions", "'10000', '1'"),
            static model => model.Entity<Payment>().Property(p => p.Id).HasAnnotation("SqlServer:IdentitySeed", 10000L),
            static model => model.Entity<Payment>().Property<string>("Small").HasComputedColumnSql("lower(Payer)"),
            static model => model.Entity<Payment>().ToTable(table => table.HasCheckConstraint("c", "Payer LIKE 'INV%'")),
            static model => model.Entity<Payment>().ToTable(table => table.HasCheckConstraint("c", "Amount * 3 <= 0.3")),
            static model => model.Entity<Payment>().Property<double>("Fees").HasComputedColumnSql("Receipt ->> 'Fee' * 2"),
            static model => model.Entity<Payment>().HasIndex(p => p.Payer).HasFilter("coalesce(Amount, 0) > 1"),
        ];
        Assert.All(changes, change =>
        {
            using var db = new Ledger(File, PostgreSql, change);
            Assert.Throws<NotSupportedException>(() => db.Database.EnsureCreated());
        });
        using var onFile = new Ledger($"Data Source={_folder.Path}/plain.db;Pooling=false", PostgreSql);
        Assert.Contains("new ClusterClient(", Assert.Throws<NotSupportedException>(() => onFile.Database.EnsureCreated()).Message);
        using var plain = new OnPlainSqlite();
        Assert.Contains("needs UseClusterSqlite", Assert.Throws<InvalidOperationException>(() => plain.Model).Message);
    }

    public void Dispose() => _folder.Dispose();

    private sealed record Summary(TimeSpan Term, DateTime At);

    private sealed class OnPlainSqlite() : DbContext(new DbContextOptionsBuilder().UseSqlite().Options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.UseRulesOf(PostgreSql);
    }
}
