using System.Collections.Concurrent;
using System.Net;
using System.Security.Authentication;
using ClusterConnections;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Cluster.Client;

/// <summary>
/// Connects StackExchange.Redis. The library must keep trying while nodes are down, and would then also keep trying a wrong password.
/// So this follows its attempts, and gives up if they were refused.
/// </summary>
internal sealed class RedisConnector(int hosts, ILogger log)
{
    private readonly ConcurrentDictionary<EndPoint, string> _refusals = [];
    private readonly TaskCompletionSource _refusedByAll = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string _lastRefusal = "";

    public static async Task<IConnectionMultiplexer> ConnectAsync(
        ClientSettings settings, Action<ConfigurationOptions>? configure, RedisSpans spans, ILogger log)
    {
        var options = ConfigurationOptions.Parse(RecommendedConnection.StackExchangeOptions);
        foreach (var (host, _) in settings.Hosts)
            options.EndPoints.Add(IPAddress.TryParse(host.Host, out var address) ? new IPEndPoint(address, host.Port) : host);
        options.User = settings.User;
        options.Password = settings.Password;
        options.Ssl = settings.UsesTls;
        options.SslClientAuthenticationOptions = settings.Trust.OptionsFor;
        // Its messages would have keys, and health checks and logs repeat them.
        options.IncludeDetailInExceptions = false;
        configure?.Invoke(options);

        var connector = new RedisConnector(options.EndPoints.Count, log);
        options.ConnectionAttemptCompleted += connector.Note;
        var redis = await connector.AdmitAsync(ConnectionMultiplexer.ConnectAsync(options)).ConfigureAwait(false);
        RedisWatch.Attach(redis, spans, log);
        return redis;
    }

    private static string? RefusalIn(ConnectionAttemptCompletedEventArgs attempt)
    {
        if (attempt.Exception?.GetBaseException() is AuthenticationException tls) return $"TLS failed: {tls.Message.TrimEnd('.')}";
        string text = attempt.Exception?.GetBaseException().Message ?? "";
        return text.Contains("WRONGPASS", StringComparison.Ordinal) || text.Contains("NOAUTH", StringComparison.Ordinal)
            ? "the user or the password is wrong or missing. Check User and Password in the connection string"
            : null;
    }

    private async Task<ConnectionMultiplexer> AdmitAsync(Task<ConnectionMultiplexer> connecting)
    {
        if (await Task.WhenAny(connecting, _refusedByAll.Task).ConfigureAwait(false) == connecting)
        {
            var redis = await connecting.ConfigureAwait(false);
            if (redis.IsConnected || _refusals.IsEmpty) return redis;
        }

        _ = connecting.ContinueWith(
            static done => done.Result.Dispose(), default, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
        throw new RedisConnectionException(
            ConnectionFailureType.AuthenticationFailure, CommandFlags.None, _lastRefusal, innerException: null,
            CommandStatus.WaitingToBeSent);
    }

    private void Note(object? sender, ConnectionAttemptCompletedEventArgs attempt)
    {
        if (attempt.EndPoint is not { } node) return;
        if (attempt.IsSuccess) _refusals.TryRemove(node, out _);
        if (RefusalIn(attempt) is not { } cause) return;
        _lastRefusal = $"Redis cannot use {EndPointCollection.ToString(node)}: {cause}.";
        if (!_refusals.TryAdd(node, cause)) return;
        log.Refused(EndPointCollection.ToString(node), cause);
        if (_refusals.Count >= hosts) _refusedByAll.TrySetResult();
    }
}
