using System.Text.Json;
using Microsoft.EntityFrameworkCore;
using static Microsoft.EntityFrameworkCore.DatabaseServer;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

/// <summary>The twins copy from PostgreSQL.</summary>
[Collection(nameof(TestNode))]
public sealed class CopyTests(TestNode node) : IDisposable
{
    private const int Rows = 250;

    private readonly Ledger _source = Filled(new(node.NewDatabase(), null, Extend));
    private readonly Ledger _target = new Ledger(node.NewDatabase(), SqlServer, Extend).With();

    [Fact]
    public async Task All_rows_arrive_in_their_new_form_also_after_an_interruption()
    {
        // A megabyte ends the first batch.
        _source.Database.ExecuteSqlRaw("UPDATE Payments SET Note = hex(zeroblob(600000)) WHERE Id = 100");
        await Assert.ThrowsAsync<EndOfStreamException>(() => CopyAsync(_ => throw new EndOfStreamException()));
        Assert.InRange(_target.Payments.IgnoreQueryFilters().Count(), 1, Rows - 1);
        List<CopyProgress> reports = [];
        Assert.Equal(Rows, await CopyAsync(reports.Add));
        Assert.Equal(new("Payments", Rows, IsVerified: true), reports[^1]);
        Assert.Equal(Content(_source), Content(_target));
        Assert.Equal(Rows + 1, _target.With(new Payment()).Payments.Max(payment => payment.Id));
        Assert.ThrowsAny<System.Data.Common.DbException>(() => _target.Database.ExecuteSqlRaw("UPDATE Payments SET NextId = -1"));
    }

    [Fact]
    public async Task A_target_with_other_rows_stays_as_it_is()
    {
        _target.With(new Payment { Payer = "other" });
        await RefusedAsync("has 1 rows that the source lacks");
        Assert.Equal(["other"], _target.Payments.IgnoreQueryFilters().Select(payment => payment.Payer));
    }

    [Fact]
    public async Task A_write_to_the_source_during_the_copy_is_found()
    {
        using var writer = TestNode.Open(_source.Database.GetConnectionString()!);
        await RefusedAsync("with other values", _ => writer.Execute("UPDATE Payments SET Amount = '0.01' WHERE Id = 1"));
    }

    [Fact]
    public async Task A_broken_reference_and_a_lacking_property_are_named()
    {
        _source.Database.ExecuteSqlRaw("PRAGMA foreign_keys = OFF; UPDATE Payments SET NextId = -1 WHERE Id = 1");
        await RefusedAsync("1 of its rows refer to missing rows");
        using var smaller = new Ledger(node.NewDatabase(), SqlServer);
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => smaller.Database.CopyFromAsync(_source));
        Assert.Contains("lacks the column Payments.NextId", error.Message);
    }

    [Fact]
    public async Task What_the_model_lacks_stays_behind_only_if_it_is_named()
    {
        _source.Database.ExecuteSqlRaw("CREATE TABLE audit (x); ALTER TABLE Payments ADD legacy");
        await RefusedAsync("leaveBehind: [\"Payments.legacy\", \"audit\"]");
        Assert.Equal(Rows, await _target.Database.CopyFromAsync(_source, leaveBehind: ["Payments.legacy", "audit"]));
    }

    [Fact]
    public async Task A_computed_column_must_get_the_values_of_the_source()
    {
        using var source = Labelled(null, "Payer || '!'").With(new Payment { Payer = "Ada" });
        using Ledger right = Labelled(SqlServer, "[Payer] || '!'").With(), wrong = Labelled(SqlServer, "[Payer] + '!'").With();
        Assert.Equal(1, await right.Database.CopyFromAsync(source));
        Assert.Equal(1, await right.Database.CopyFromAsync(source));
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => wrong.Database.CopyFromAsync(source));
        Assert.Contains("the SQL of \"Label\"", error.Message);

        Ledger Labelled(DatabaseServer? server, string sql) =>
            new(node.NewDatabase(), server, model => model.Entity<Payment>().Property<string?>("Label").HasComputedColumnSql(sql));
    }

    [Fact]
    public async Task Text_of_a_fixed_length_arrives_without_its_padding()
    {
        using var source = new Ledger(node.NewDatabase(), null, Fix).With(new Payment { Payer = " AB  " });
        using var target = new Ledger(node.NewDatabase(), SqlServer, Fix).With();
        await target.Database.CopyFromAsync(source);
        Assert.Equal(" AB!", target.Payments.Where(payment => payment.Payer == " AB").Select(payment => payment.Payer + "!").Single());

        static void Fix(ModelBuilder model) => model.Entity<Payment>().Property(payment => payment.Payer).HasColumnType("char(5)");
    }

    public void Dispose()
    {
        _source.Dispose();
        _target.Dispose();
    }

    private static void Extend(ModelBuilder model) => model.Entity<Payment>(payment =>
    {
        payment.HasOne<Payment>().WithMany().HasForeignKey("NextId");
        payment.HasQueryFilter(one => one.Id > 5);
        payment.Property(one => one.Count).HasDefaultValue(7);
        payment.Property<string?>("Note");
        payment.Property<uint>("Version").IsRowVersion();
    });

    private static Ledger Filled(Ledger ledger)
    {
        ledger.With([.. Enumerable.Range(1, Rows).Select(number => new Payment
        {
            Payer = number % 3 == 0 ? null : $"é'{number}",
            Amount = number + 0.25m,
            Due = new DateTimeOffset(Ledger.Noon.AddTicks(number)).ToOffset(TimeSpan.FromMinutes(number)),
            Term = TimeSpan.FromHours(number - 30),
            Parts = [number + 0.5m],
            Receipt = number % 2 == 0
                ? null
                : new() { At = new(2024, 1, 31, 21, 0, 0, TimeSpan.FromHours(9)), Took = TimeSpan.FromHours(number), Fee = 0.5m },
        })]);
        ledger.Database.ExecuteSql($"UPDATE Payments SET Count = 0, NextId = Id % {Rows} + 1");
        return ledger;
    }

    private static string Content(Ledger ledger) => JsonSerializer.Serialize(ledger.Payments.AsNoTracking().IgnoreQueryFilters()
        .OrderBy(payment => payment.Id).Select(payment => new { payment, Next = EF.Property<int?>(payment, "NextId") }));

    private Task<long> CopyAsync(Action<CopyProgress>? report) =>
        _target.Database.CopyFromAsync(_source, report is null ? null : new Reports(report));

    private async Task RefusedAsync(string cause, Action<CopyProgress>? report = null) =>
        Assert.Contains(cause, (await Assert.ThrowsAsync<InvalidOperationException>(() => CopyAsync(report))).Message);

    private sealed class Reports(Action<CopyProgress> report) : IProgress<CopyProgress>
    {
        public void Report(CopyProgress value) => report(value);
    }
}
