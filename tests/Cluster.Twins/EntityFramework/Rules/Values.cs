namespace Cluster.Twins.EntityFramework.Rules;

/// <summary>Few enough that many are equal, and of the sorts that text order, floating point or rounding get wrong.</summary>
internal sealed class Values(Random random)
{
    private static readonly DateTime Start = new(2024, 1, 31, 23, 59, 59, DateTimeKind.Utc);

    public string Word() => random.Pick(
        "ada", "Ada", "ADA", "adam", "Zed", "émile", "Émile", "emile", "Ölz", "олег", "Олег", "a_b", "a%", "a b", "a-b", "[a]", "a*", "a\\",
        "10", "9", "", " ada\t", "o'x", "1234567890");

    public string Code() => random.Pick("AB", "AB ", "ab", "A", "A B", "");

    public string Part() => random.Pick("a", "A", "ad", "Ad", "é", "É", "_", "%", "[", "*", "\\", "", "ол", "da", "'");

    public string Pattern() => random.Pick("a%", "A%", "%a", "_da", "%é%", "É%", "a_b", "[a]", "a*", "%", "", "a\\", "%ЛЕГ");

    public decimal Money() => random.Pick(0m, 1m, 1.0m, 9.5m, 9.50m, 100m, 2.345m, -2.345m, 2.5m, -0.5m, 0.1m, 0.004m, -30m, 99999.99m);

    public int Number() => random.Pick(0, 1, 2, 3, -1, 7, 12, 31);

    public double Fraction() => random.Pick(0, 0.5, 1.5, 2.5, -2.5, 0.25, 36);

    public TimeSpan Duration() => TimeSpan.FromSeconds(random.Pick(0, 1, 0.5, -90, 3600, 86399, 86400, 2 * 86400, 10 * 86400, -3 * 86400));

    public DateTime Time() =>
        Start.AddDays(random.Pick(0, 0, 1, 29, 335, -365)).AddTicks(random.Pick(0, 0, 17, 5000, 5_000_000, 9_999_999));

    public Guid Token() => new(random.Pick(1, -1, 0xABC, 0x7F000000), 0, 0, 0, 0, 0, 0, 0, 0, 0, (byte)random.Pick(1, 0xFE));

    /// <summary>One in a few breaks a rule.</summary>
    public Func<Sale> Sale(int id, int sellers)
    {
        int seed = random.Next();
        return () => new Values(new(seed)).NewSale(id, sellers);
    }

    private Sale NewSale(int id, int sellers) => new()
    {
        Id = id,
        SellerId = random.OneIn(30) ? -1 : random.Next(1, sellers + 1),
        Title = Word() + (random.OneIn(15) ? "é123456" : ""),
        Note = random.OneIn(3) ? null : Word(),
        Code = Code(),
        Price = Money() + (random.OneIn(5) ? 0.005m : 0),
        Rate = random.OneIn(3) ? null : random.OneIn(5) ? 12345678901234.567m + random.Next(2) / 1000m : Money(),
        Count = Number(),
        Weight = Fraction(),
        Stage = (Stage)random.Next(3),
        Token = Token(),
        At = DateTime.SpecifyKind(Time(), random.OneIn(30) ? DateTimeKind.Unspecified : DateTimeKind.Utc),
        Due = new DateTimeOffset(Time()).ToOffset(TimeSpan.FromHours(random.OneIn(30) ? 2 : 0)),
        Day = DateOnly.FromDateTime(Time()),
        Term = Duration(),
        Tags = [.. Enumerable.Range(0, random.Next(3)).Select(_ => Word())],
        Delivery = new() { At = Time(), Fee = Money(), Parcel = Token() },
    };
}
