using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Cluster.Applications;

/// <summary>One web server sends to a client of another, so every message crosses the backplane.</summary>
internal sealed class SignalRApplication(IHubContext<ChatHub> sender, string client, ChannelReader<string> probes) : IApplication
{
    public static async Task<IApplication> StartAsync(string writer, string reader)
    {
        WebApplication first = await ServeAsync(writer), second = await ServeAsync(reader);
        var client = new HubConnectionBuilder().WithUrl($"{second.Urls.Single()}/chat").Build();
        client.On<int>("item", Report.Delivered);
        client.On("double", (int number) => 2 * number);
        var probes = Channel.CreateUnbounded<string>();
        client.On<string>("probe", probe => { probes.Writer.TryWrite(probe); });
        await client.StartAsync();
        await client.InvokeAsync(nameof(ChatHub.Join), "room");
        return new SignalRApplication(first.Services.GetRequiredService<IHubContext<ChatHub>>(), client.ConnectionId!, probes);
    }

    public Task PutAsync(int item) => (item % 3) switch
    {
        0 => sender.Clients.All.SendAsync("item", item),
        1 => sender.Clients.Group("room").SendAsync("item", item),
        _ => sender.Clients.Client(client).SendAsync("item", item),
    };

    public async Task TourAsync(int tour)
    {
        // Each of these waits for the other server's answer. The last also needs the number of subscribers from PUBLISH.
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(10));
        await sender.Groups.AddToGroupAsync(client, $"tour:{tour}").WaitAsync(limit.Token);
        await sender.Groups.RemoveFromGroupAsync(client, $"tour:{tour}").WaitAsync(limit.Token);
        Report.Expect("a client's result", 2 * tour, await sender.Clients.Client(client).InvokeAsync<int>("double", tour, limit.Token));

        // A cluster client spreads its channels over the nodes, so each comes back at its own time after a failure.
        await ReachesAsync(sender.Clients.All, $"all:{tour}", limit.Token);
        await ReachesAsync(sender.Clients.Group("room"), $"room:{tour}", limit.Token);
    }

    private async Task ReachesAsync(IClientProxy receivers, string probe, CancellationToken limit)
    {
        await receivers.SendAsync("probe", probe, limit);
        await probes.ReadAllAsync(limit).ContainsAsync(probe, cancellationToken: limit);
    }

    private static async Task<WebApplication> ServeAsync(string address)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSignalR().AddStackExchangeRedis(address);
        var server = builder.Build();
        server.MapHub<ChatHub>("/chat");
        await server.StartAsync();
        return server;
    }
}

internal sealed class ChatHub : Hub
{
    public Task Join(string group) => Groups.AddToGroupAsync(Context.ConnectionId, group);
}
