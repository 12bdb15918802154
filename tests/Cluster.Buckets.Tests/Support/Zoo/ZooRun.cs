using System.Globalization;
using System.Text.RegularExpressions;
using MongoDB.Bson;
using Xunit;

namespace Cluster.Buckets.Tests.Zoo;

/// <summary>The operations on each model of the zoo, for a file and for a cluster.</summary>
internal static class ZooRun
{
    /// <summary>The steps in which every filter has had its turn.</summary>
    public const int Round = 96;

    public static async Task RunAsync(IBucket bucket, int seed, int steps, bool hasIndexes)
    {
        var random = new Random(seed);
        await Orders(bucket, random).RunAsync(steps, hasIndexes);
        await bucket.DeleteAsync("{}");
        await Accounts(bucket, random).RunAsync(steps / 8, hasIndexes);
        await bucket.DeleteAsync("{}");
        var pets = await Pets(bucket, random).RunAsync(steps / 4, hasIndexes);
        Assert.Equal(pets.OfType<Dog>(), await bucket.FindAsync<Dog>(new BucketQuery { Sort = "_id" }).ToListAsync());
        Assert.Equal(pets.Count(pet => pet is Cat { Age: > 0 }), await bucket.DeleteAsync(bucket.Where<Cat>(cat => cat.Age > 0)));
    }

    public static Species<Order> Orders(IBucket bucket, Random random) => new(bucket, random)
    {
        Create = Models.Order,
        Id = o => o.Id,
        Filters = (n, word) =>
        [
            o => o.Id > 4 * n, o => o.Id % 3 == n, o => o.Count == n, o => o.Count != 0, o => o.Count < n, o => o.Limit >= n + 3,
            o => o.IsPaid, o => o.Rank == null, o => o.Rank > n, o => (o.Rank ?? 2) == n, o => o.Rank.GetValueOrDefault() < n,
            o => o.Rank + 1 == o.Count, o => o.Rank.HasValue && o.Rank.Value * 2 > n, o => o.Price * o.Count > n, o => (int)o.Price == n,
            o => Math.Round(o.Price) == n, o => Math.Abs(o.Count - 2) < n, o => o.Weight + 0.1 > 0.3, o => o.Limit / 2 == n,
            o => (o.IsPaid ? o.Count : -1) >= n, o => o.Name == word, o => o.Name.ToLower() == "ada", o => o.Name.Length > n,
            o => o.Name.ToUpperInvariant().Contains("DA"), o => o.Name.Trim().StartsWith('B'), o => o.Name.IndexOf('a') == n,
            o => o.Name.Length > 1 && o.Name.Substring(1) == "da", o => o.Name.Replace("a", "") == "d", o => o.Name == o.Note,
            o => string.IsNullOrWhiteSpace(o.Mail), o => (o.Name + o.Count).EndsWith("a1"), o => o.Name != "" && o.Name[0] == 'a',
            o => o.Note == word, o => o.Note.StartsWith("ad"), o => o.Mail != "a@b", o => Models.Words.Contains(o.Name.ToUpper()),
            o => o.Name.Trim().Equals("BO", StringComparison.OrdinalIgnoreCase), o => o.Count.ToString() == "1",
            o => o.State == (State)(n % 3), o => o.State > State.New, o => o.Rights.HasFlag((Rights)n), o => (o.Rights & Rights.Own) != 0,
            o => o.At.Year == 2026, o => o.At.Month == 12 && o.At.Hour > 5 * n, o => o.At.Date == Models.Start.Date.AddDays(n),
            o => o.At.DayOfWeek == DayOfWeek.Wednesday, o => o.At <= Models.Start.AddDays(n), o => (o.At - Models.Start).TotalDays > n,
            o => o.At.AddDays(o.Count) > Models.Start.AddDays(2), o => o.Day.Month == n, o => o.Day < new DateOnly(2026, 2, 1),
            o => o.Span > TimeSpan.FromDays(n), o => o.Span == TimeSpan.Zero, o => o.Tags.Contains(word), o => o.Tags.Count == n,
            o => o.Tags.Count > n, o => o.Tags.Contains(o.Name), o => o.Tags.Any(tag => tag.ToLower() == "ada"), o => o.Tags != null,
            o => o.Lines.Any(), o => o.Lines.All(line => line.Amount == 1), o => o.Lines.Any(line => line.Amount > o.Count),
            o => o.Lines.Count(line => line.Amount > 0) == n, o => o.Lines.Sum(line => line.Amount) > n,
            o => o.Lines.Select(line => line.Sku).Contains(word), o => o.Lines.Count > 0 && o.Lines[0].Amount == n,
            o => o.Lines.Any() && o.Lines.Last().Amount < o.Lines.Max(line => line.Amount),
            o => o.Lines.Any() && o.Lines.Average(line => line.Amount) > 1, o => o.Home.City == "Oslo", o => o.Home.Floor < n,
            o => o.Home.Floor == o.Count, o => o.Stock.ContainsKey("a") && o.Stock["a"] == n, o => o.Stock.Count == n,
            o => Regex.IsMatch(o.Name, @"^\w[d(]"), o => new Regex("^A", RegexOptions.IgnoreCase).IsMatch(o.Note),
            o => o.Name.Equals(word, StringComparison.InvariantCultureIgnoreCase), o => o.Name.CompareTo(word) > 0,
            o => string.Compare(o.Mail, word, StringComparison.OrdinalIgnoreCase) < 0, o => string.Compare(o.Name, o.Note, true) == 0,
            o => o.Name.Contains("DA", StringComparison.CurrentCultureIgnoreCase), o => o.Name.ToLower(CultureInfo.CurrentCulture) == word,
            o => o.Tags.FirstOrDefault() == word, o => o.Lines.FirstOrDefault(line => line.Amount > n) != null,
            o => o.Lines.Select(line => line.Amount).LastOrDefault() == n, o => Convert.ToInt32(o.Price) == n,
            o => Math.Pow(o.Count, 2) > n, o => o.At.ToUniversalTime().Day == 31, o => o.At.ToLocalTime().Hour > 6 * n,
            o => o.Lines.Contains(new Line(word, n)), o => o.Lines.Any(line => line != new Line(word, n)),
            o => o.Lines.FirstOrDefault() == o.Lines.LastOrDefault(),
        ],
        Updates = (n, word) =>
        [
            (Of<Order>().Set(o => o.Name, word).Set(o => o.Note, o => o.Name), o => (o.Name, o.Note) = (word, o.Name)),
            (Of<Order>().Set(o => o.Mail, word).Set(o => o.Rank, null), o => (o.Mail, o.Rank) = (word, null)),
            (Of<Order>().Set(o => o.State, State.Paid), o => o.State = State.Paid),
            (Of<Order>().Set(o => o.Span, TimeSpan.FromDays(n)), o => o.Span = TimeSpan.FromDays(n)),
            (Of<Order>().Increment(o => o.Limit, n - 2), o => o.Limit += n - 2),
            (Of<Order>().Increment(o => o.Weight, 0.1), o => o.Weight += 0.1),
            (Of<Order>().Set(o => o.Price, o => o.Price + o.Count), o => o.Price += o.Count),
            (Of<Order>().Set(o => o.At, o => o.At.AddHours(n)), o => o.At = o.At.AddHours(n)),
            (Of<Order>().Set(o => o.Rights, o => o.Rights ^ Rights.Own), o => o.Rights ^= Rights.Own),
            (Of<Order>().Set(o => o.Home.Floor, n), o => o.Home.Floor = n),
            (Of<Order>().Set(o => o.Stock["a"], n), o => o.Stock["a"] = n),
            (Of<Order>().Add(o => o.Tags, word), o => o.Tags.Add(word)),
            (Of<Order>().Add(o => o.Lines, new Line(word, n)), o => o.Lines.Add(new(word, n))),
            (Of<Order>().Remove(o => o.Tags, word), o => o.Tags.RemoveAll(tag => tag == word)),
        ],
        Keys =
        [
            o => o.Id, o => o.Name, o => o.Mail, o => o.Note, o => o.Count, o => o.Limit, o => o.Rank, o => o.Price, o => o.IsPaid,
            o => o.State, o => o.At, o => o.Day, o => o.Span, o => o.Home.City, o => o.Name.ToLower(), o => o.Tags.Count,
        ],
        Indexes =
        [
            o => o.Id, o => o.Name, o => o.Note, o => o.Limit, o => new { o.Count, o.At }, o => new { o.IsPaid, o.Price }, o => o.State,
            o => o.Tags, o => o.Home.City, o => o.Rank, o => o.Lines.Select(line => line.Amount),
        ],
        Age = order => Age(order, random),
    };

    /// <summary>Moves a member to its other name, and removes some others.</summary>
    private static BsonDocument Age(Order order, Random random)
    {
        BsonArray removed = ["id", "lines.0.amount", "home.city", "note", "n"];
        if (order.Lines is [var first, ..]) order.Lines[0] = first with { Amount = 1 };
        order.Home.City = new Address().City;
        foreach (var member in typeof(Order).GetProperties().Where(own => own.Name is not ("Id" or "Mail" or "Note") && random.Next(2) > 0))
        {
            member.SetValue(order, member.GetValue(new Order()));
            removed.Add(char.ToLowerInvariant(member.Name[0]) + member.Name[1..]);
        }

        string name = random.Pick("note", "n", "forgotten");
        if (!removed.Remove(name)) order.Note = new Order().Note;
        return new() { [name] = new BsonDocument("$literal", order.Note), ["$unset"] = removed };
    }

    public static Species<Pet> Pets(IBucket bucket, Random random) => new(bucket, random)
    {
        Create = Models.Pet,
        Id = p => p.Id,
        Filters = (n, word) =>
        [
            p => p is Dog, p => p is Cat, p => p is Puppy && ((Puppy)p).Weeks < n, p => p is Dog && ((Dog)p).Breed.Length > n,
            p => p.Age == n, p => p.Name == word,
        ],
        Updates = (n, word) =>
            [(Of<Pet>().Increment(p => p.Age, 1), p => p.Age++), (Of<Pet>().Set(p => p.Name, word), p => p.Name = word)],
        Keys = [p => p.Age, p => p.Name],
        Indexes = [p => p.Age],
    };

    public static Species<Account> Accounts(IBucket bucket, Random random) => new(bucket, random)
    {
        Create = Models.Account,
        Id = a => a.Id,
        Filters = (n, word) => [a => a.Owner == word, a => a.Balance.Amount < n, a => a.Balance.Currency == "EUR", a => a.Id != Guid.Empty],
        Updates = (n, word) => [(Of<Account>().Set(a => a.Balance, new Money(n, word)), a => a.Reset(new(n, word)))],
        Keys = [a => a.Owner, a => a.Balance.Amount],
        Indexes = [a => a.Balance.Amount],
    };

    private static BucketUpdate<T> Of<T>() => new();
}
