using System.Text.Json;

namespace Cluster.Scenarios.Corpus.Shared;

/// <summary>Has a member of each type that the mappings of buckets store in different ways.</summary>
internal sealed class Customer
{
    public int Id { get; set; }

    public string Mail { get; set; } = "";

    public string City { get; set; } = "";

    public DateTime Joined { get; set; }

    public decimal Credit { get; set; }

    public Guid Token { get; set; }

    public byte[] Photo { get; set; } = [];

    public TimeSpan Wait { get; set; }

    public List<string> Roles { get; set; } = [];

    public static Customer Number(int id) => new()
    {
        Id = id,
        Mail = $"customer-{id}@example.org",
        City = id % 3 == 0 ? "London" : "Zürich",
        Joined = new DateTime(2020, 1, 1, 12, 0, 0, DateTimeKind.Utc).AddDays(id).AddMilliseconds(id),
        Credit = id * 1.25m,
        Token = new Guid(id, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11),
        Photo = [0, (byte)id, 255],
        Wait = TimeSpan.FromMinutes(id),
        Roles = id % 2 == 0 ? ["buyer", "seller"] : [],
    };

    public static string[] Lines(IEnumerable<Customer> customers) =>
        [.. customers.OrderBy(customer => customer.Id).Select(customer => JsonSerializer.Serialize(customer))];
}
