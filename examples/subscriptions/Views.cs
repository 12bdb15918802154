using Cluster.Client;

namespace Subscriptions;

/// <summary>Keeps a view in documents and a cache in keys from the orders. Neither handler could run twice for a change.</summary>
internal static class Views
{
    public static ClusterClientBuilder AddViews(this ClusterClientBuilder client) => client
        .AddSubscription("customers", from => from.Table<Order>(database: "orders"),
            into => into.Documents("views", reset: views => views.DeleteAll<CustomerView>()),
            async (change, views) =>
            {
                if (change.Old is { } old) await EditAsync(views, old.Customer, orders => orders.Remove(old.Id));
                if (change.New is { } order) await EditAsync(views, order.Customer, orders => orders.Add(order.Id));
            })
        .AddSubscription("sales", from => from.Table<Order>(database: "orders"),
            into => into.Keys("sales", reset: keys => keys.KeyDelete("{sales}")),
            (change, keys) =>
            {
                if (change.Old is { } old) keys.HashIncrement("{sales}", old.Customer, -old.Cents);
                if (change.New is { } order) keys.HashIncrement("{sales}", order.Customer, order.Cents);
            });

    private static async Task EditAsync(DocumentWriter views, string customer, Action<List<int>> edit)
    {
        var view = await views.GetAsync<CustomerView>(customer) ?? new(customer, []);
        edit(view.Orders);
        views.Upsert(view);
    }
}
