using System.Text.Json.Serialization;
using MongoDB.Bson;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Tests.Zoo;

/// <summary>Releases 0.2.0 and 0.3.0 stored <see cref="Golden"/> in tests/fixtures/bucket-zoo, so keep these classes and values.</summary>
internal static class Models
{
    public static readonly DateTime Start = new(2025, 12, 30, 22, 0, 0, DateTimeKind.Utc);
    public static readonly string[] Words = ["ada", "Ada", " Bo ", "É(", "$.name", "$$now", "", "a.c"];

    public static T Pick<T>(this Random random, params T[] choices) => choices[random.Next(choices.Length)];

    public static Order Order(Random r) => new()
    {
        Name = r.Pick(Words), Mail = r.Pick<string?>(null, "a@b", "c@d"), Note = r.Pick(Words), Count = r.Next(4), Limit = r.Next(3, 7),
        Rank = r.Pick<int?>(null, 0, 1, 2), Price = r.Next(8) * 0.55m, Weight = r.Next(5) / 10.0, IsPaid = r.Next(2) == 0,
        State = (State)r.Next(3), Rights = (Rights)r.Next(8), At = Start.AddHours(r.Next(60)), Day = new(2026, r.Next(1, 4), 1),
        Span = TimeSpan.FromHours(r.Pick(-1, 9, 25, 48, 240)), Tags = [.. Words.Where(_ => r.Next(4) == 0)],
        Lines = [.. Enumerable.Range(0, r.Next(3)).Select(_ => new Line(r.Pick(Words), r.Next(4)))],
        Home = new() { City = r.Pick("Oslo", "Rome"), Floor = r.Next(3) }, Stock = new() { [r.Pick("a", "b")] = r.Next(3) },
    };

    public static Pet Pet(Random r) => r.Pick<Pet>(new(), new Cat(), new Dog { Breed = r.Pick(Words) }, new Puppy { Weeks = r.Next(4) })
        with { Name = r.Pick(Words), Age = r.Next(4) };

    public static Account Account(Random r) => Zoo.Account.Open(r.Pick(Words), new Money(r.Next(4), r.Pick("EUR", "NOK")));

    public static IEnumerable<(object Value, Type Declared)> Golden()
    {
        var r = new Random(1);
        for (int i = 0; i < 6; i++)
        {
            var (order, pet) = (Order(r), Pet(r));
            order.Id = i % 2 * i;
            yield return (order, typeof(Order));
            yield return (pet, typeof(Pet));
            yield return (pet with { Id = 100 + i }, pet.GetType());
            yield return (Account(r), typeof(Account));
            yield return (new Note(i % 2 == 0 ? null : $"note {i}", r.Pick(Words), Start, [1, 2]), typeof(Note));
            yield return (new Login { Name = r.Pick(Words), Typed = "secret", Hint = "pet" }, typeof(Login));
        }
    }
}

internal enum State { New, Paid, Closed }

[Flags]
internal enum Rights { None = 0, Read = 1, Write = 2, Own = 4 }

internal sealed record Line(string Sku, int Amount = 1);

internal sealed record Note(string? Id, string Text, DateTimeOffset At, byte[] Data);

internal sealed class Address
{
    public string City { get; set; } = "Rome";

    public int Floor { get; set; }
}

internal sealed class Order
{
    public int Id { get; set; }

    public string Name { get; set; } = "";

    [JsonPropertyName("e_mail")]
    public string? Mail { get; set; }

    [BsonElement("n")]
    public string Note { get; set; } = "ada";

    public int Count { get; set; }

    public long Limit { get; set; } = 5;

    public int? Rank { get; set; }

    public decimal Price { get; set; }

    public double Weight { get; set; }

    public bool IsPaid { get; set; } = true;

    [JsonConverter(typeof(JsonStringEnumConverter<State>))]
    public State State { get; set; }

    public Rights Rights { get; set; }

    public DateTime At { get; set; } = Models.Start;

    public DateOnly Day { get; set; }

    public TimeSpan Span { get; set; }

    public List<string> Tags { get; set; } = ["ada"];

    public List<Line> Lines { get; set; } = [];

    public Address Home { get; set; } = new() { City = "Oslo", Floor = 2 };

    public Dictionary<string, int> Stock { get; set; } = [];
}

[JsonDerivedType(typeof(Dog), "dog"), JsonDerivedType(typeof(Puppy), "puppy"), JsonDerivedType(typeof(Cat), "cat")]
internal record Pet
{
    public long Id { get; set; }

    public string Name { get; set; } = "";

    public int Age { get; set; }
}

internal record Dog : Pet
{
    public string Breed { get; set; } = "";
}

internal sealed record Puppy : Dog
{
    public int Weeks { get; init; }
}

internal sealed record Cat : Pet;

internal sealed class Money(decimal value, string code)
{
    public decimal Amount { get; } = value;

    public string Currency { get; } = code;
}

internal sealed class Account
{
    private Account()
    {
    }

    public Guid Id { get; private set; }

    public string Owner { get; private set; } = "";

    public Money Balance { get; private set; } = new(0, "EUR");

    public static Account Open(string owner, Money balance) => new() { Owner = owner, Balance = balance };
}

internal sealed class Login
{
    public string? Typed;

    public ObjectId Id { get; set; }

    public string Name { get; set; } = "";

    [BsonIgnore]
    public string? Hint { get; set; }
}
