namespace Cluster.Buckets.Tests.Collections;

/// <summary>A replace by an older class gives no object the unknown members of another.</summary>
public sealed class MovedObjectsTests : StoreTest
{
    private DocumentCollection<Order<OldPart>> Old => Store.Collection<Order<OldPart>>("c");

    private DocumentCollection<Order<NewPart>> New => Store.Collection<Order<NewPart>>("c");

    [Fact]
    public async Task A_replace_that_moves_an_object_with_unknown_members_is_refused()
    {
        await InsertAsync(billVat: 1, shipVat: 2);
        var stored = (await Old.GetRawAsync(1))!.Document;
        Func<Order<OldPart>, Order<OldPart>>[] moves =
        [
            o => o with { Bill = o.Ship, Ship = o.Bill }, o => o with { Bill = null, Ship = o.Bill },
            o => o with { ByKey = new() { ["k2"] = o.ByKey["k"] } }, o => o with { ByKey = new(o.ByKey) { ["k2"] = o.Bill! } },
            o => o with { Bill = o.ByKey["k"], ByKey = [] }, o => o with { Bill = null, Lines = [.. o.Lines, o.Bill!] },
            o => o with { Bill = o.Lines[0], Lines = [] },
            o => o with { ByKey = new() { ["k2"] = o.ByKey["k"] with { Sku = "edited" } } },
        ];
        foreach (var move in moves)
        {
            var moved = move((await Old.GetAsync(1))!);
            Assert.Contains(".vat", (await FailsAsync(BucketError.InvalidInput, () => Old.ReplaceAsync(moved))).Message);
            await FailsAsync(BucketError.InvalidInput, () => Old.UpsertAsync(moved));
        }

        Assert.Equal(stored, (await Old.GetRawAsync(1))!.Document);
    }

    [Fact]
    public async Task An_object_without_unknown_members_does_not_move_into_those_of_another()
    {
        await InsertAsync(billVat: 1, shipVat: 2);
        await Old.RemoveMemberAsync("bill.vat");
        var order = (await Old.GetAsync(1))!;
        var refusal = await FailsAsync(BucketError.InvalidInput, () => Old.ReplaceAsync(order with { Bill = null, Ship = order.Bill }));
        Assert.Contains("ship.vat", refusal.Message);
    }

    [Fact]
    public async Task An_edit_keeps_the_unknown_members_even_if_it_makes_two_objects_look_alike()
    {
        await InsertAsync(billVat: 1, shipVat: 2);
        var order = (await Old.GetAsync(1))!;
        await Old.ReplaceAsync(order with { Bill = new("ship"), ByKey = new() { ["k"] = new("edited"), ["k2"] = new("fresh") } });
        var stored = (await New.GetAsync(1))!;
        Assert.Equal((new NewPart("ship", 1), new NewPart("ship", 2)), (stored.Bill, stored.Ship));
        Assert.Equal([new("edited", 3), new("fresh", 0)], stored.ByKey.Values);
    }

    [Fact]
    public async Task Objects_with_the_same_unknown_members_may_change_places()
    {
        await InsertAsync(billVat: 1, shipVat: 1);
        var order = (await Old.GetAsync(1))!;
        await Old.ReplaceAsync(order with { Bill = order.Ship, Ship = order.Bill });
        var stored = (await New.GetAsync(1))!;
        Assert.Equal((new NewPart("ship", 1), new NewPart("bill", 1)), (stored.Bill, stored.Ship));
    }

    [Fact]
    public async Task Several_objects_may_change_at_once_if_each_keeps_a_value_of_its_own()
    {
        var (older, newer) = (Store.Collection<Order<Address>>("c"), Store.Collection<Order<TaxedAddress>>("c"));
        await newer.InsertAsync(new(1, new("Oslo", "a", 1), new("Rome", "b", 2), [], []));
        var order = (await older.GetAsync(1))!;
        var (bill, ship) = (order.Bill! with { Street = "c" }, order.Ship! with { Street = "d" });
        await FailsAsync(BucketError.InvalidInput, () => older.ReplaceAsync(order with { Bill = ship, Ship = bill }));
        await FailsAsync(BucketError.InvalidInput, () => older.ReplaceAsync(order with { Bill = new("Bern", "e"), Ship = bill }));
        await FailsAsync(BucketError.InvalidInput, () => older.ReplaceAsync(order with { Bill = null, Ship = bill }));
        await older.ReplaceAsync(order with { Bill = bill, Ship = ship, ByKey = new() { ["k"] = new("Bern", "e") } });
        var stored = (await newer.GetAsync(1))!;
        TaxedAddress[] parts = [stored.Bill!, stored.Ship!, stored.ByKey["k"]];
        Assert.Equal([new("Oslo", "c", 1), new("Rome", "d", 2), new("Bern", "e", 0)], parts);
    }

    private async Task InsertAsync(int billVat, int shipVat) =>
        await New.InsertAsync(new(1, new("bill", billVat), new("ship", shipVat), new() { ["k"] = new("entry", 3) }, [new("line", 4)]));

    private sealed record Address(string City, string Street);

    private sealed record TaxedAddress(string City, string Street, int Vat);

    private sealed record OldPart(string Sku);

    private sealed record NewPart(string Sku, int Vat);

    private sealed record Order<TPart>(int Id, TPart? Bill, TPart? Ship, Dictionary<string, TPart> ByKey, List<TPart> Lines);
}
